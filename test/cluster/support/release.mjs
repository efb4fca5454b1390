/**
 * A server whose arguments are the number of its release and that release's defect, if any. It answers writer.mjs with
 * the number, and client.mjs with the number and its pod.
 */
import { createServer } from "node:http";

const [release, defect] = process.argv.slice(2);
if (defect === "crashes") process.exit(3);

const server = createServer(({ method, url }, response) => {
  if (url === "/ready" && defect === "unready") response.statusCode = 503;
  response.end(method === "POST" ? release : `${release} ${process.env.HOSTNAME}`);
}).listen(8080);

process.once("SIGTERM", () => server.close(() => process.exit()));
