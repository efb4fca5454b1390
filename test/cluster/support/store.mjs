/**
 * A server for writer.mjs that supports only one replica: it reads its file once, and then replaces it on every write.
 * It also appends its pod's name to a shared file for as long as it runs.
 */
import { appendFileSync, existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";

const { HOSTNAME: pod, REVISION: revision } = process.env;
const FILE = "/data/items.json";
const run = `${pod}/${Date.now()}`;

const beat = () => appendFileSync("/data/beats", `${run}\n`);
beat();
setInterval(beat, 100);

const items = existsSync(FILE) ? JSON.parse(readFileSync(FILE, "utf8")) : [];
const server = createServer(({ method, url }, response) => {
  if (url === "/state") return response.end(JSON.stringify({ items, beats: readFileSync("/data/beats", "utf8") }));
  if (method === "POST") {
    items.push(url.split("/").at(-1));
    writeFileSync(`${FILE}.new`, JSON.stringify(items));
    renameSync(`${FILE}.new`, FILE);
  }
  return response.end(revision);
}).listen(8080);

process.once("SIGTERM", () => server.close(() => process.exit()));
