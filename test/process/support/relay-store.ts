/**
 * A singleton that acknowledges writes from memory and saves them only when it is terminated. Like many servers, it
 * opens its port before it is ready. The arguments are the port and a directory that all pods share. The program does
 * not become ready while that directory contains the file `starting`.
 */
import { appendFileSync, existsSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

const STEP_MS = 300;

const [port = "", directory = ""] = process.argv.slice(2);
const writes: string[] = [];
let isReady = false;

const server = createServer(({ method, url = "" }, response) => {
  if (isReady && method === "POST") writes.push(`${url.slice(1)}\n`);
  if (isReady && method === "GET") console.log("probe passed");
  response.writeHead(isReady ? 200 : 503).end(process.env["TENURE_TOKEN"]);
});
server.listen(Number(port), process.env["TENURE_POD_IP"]);

function saveAndExit(): void {
  appendFileSync(join(directory, "saved"), writes.join(""));
  process.exit(0);
}
process.once("SIGTERM", () => void setTimeout(() => server.close(saveAndExit), STEP_MS));

console.log(`program ${process.pid}`);
do await delay(STEP_MS);
while (existsSync(join(directory, "starting")));
isReady = true;
