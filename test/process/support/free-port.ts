/** Finds a loopback port for a server that cannot choose its own. */
import { randomInt } from "node:crypto";
import { createServer } from "node:net";

/** Stays below the ephemeral range, from which the kernel could assign the port while its server is not running. */
export async function freePort(): Promise<number> {
  const port = randomInt(20_000, 32_000);
  const server = createServer();
  const isFree = await new Promise<boolean>((resolve) => {
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => void server.close(() => resolve(true)));
  });
  return isFree ? port : freePort();
}
