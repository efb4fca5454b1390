/**
 * Reserves a port that closes every connection, so that a test of an absent sidecar cannot reach an unrelated server.
 */
import { createServer } from "node:net";
import { onTestFinished } from "vitest";

export async function reserveDeadPort(): Promise<number> {
  const server = createServer((socket) => void socket.destroy());
  const listening = new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  await listening;
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("the server is not listening on a TCP port");
  return address.port;
}
