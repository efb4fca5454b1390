/**
 * A server whose arguments are the number of its release and that release's defect, if any. It exits if its mounted
 * settings are not JSON. It answers writer.mjs with the number, and client.mjs with the number and its pod.
 */
import { readFileSync } from "node:fs";
import { createServer } from "node:http";

const [release, defect] = process.argv.slice(2);
try {
  JSON.parse(readFileSync("/settings/settings.json", "utf8"));
} catch {
  process.exit(3);
}

const server = createServer(({ method, url }, response) => {
  if (url === "/ready" && defect === "unready") response.statusCode = 503;
  response.end(method === "POST" ? release : `${release} ${process.env.HOSTNAME}`);
}).listen(8080);

process.once("SIGTERM", () => server.close(() => process.exit()));
