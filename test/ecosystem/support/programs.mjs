#!/nodejs/bin/node
/** The programs of examples/service, chosen by the name of this file. The servers do nothing, and the tasks succeed. */
import { createServer } from "node:http";
import { basename } from "node:path";

if (["web", "worker"].includes(basename(process.argv[1]))) {
  createServer((_, response) => response.end()).listen(8080);
  process.once("SIGTERM", () => process.exit());
}
