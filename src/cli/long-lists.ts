/**
 * Lets only one command in a pod read a long list at a time. A full lock table doubles the memory of a command, which
 * the limits on their number (clients/go/cmd/tenure/limits.go) do not allow for.
 */
import type { IncomingMessage } from "node:http";
import { createServer } from "node:net";
import { TenureError } from "../base/errors.ts";

/** About 2,000 locks, for which a command needs 3 MiB. */
const LONG_LIST_BYTES = 262_144;

/** The sidecars whose long lists this process may read. */
const admitted = new Set<string>();

/**
 * Ends the response with `too_many_commands` if it is long, and another command has read such a response from this
 * sidecar. That command has the name of an abstract socket, which the kernel frees together with its memory.
 */
export function admitResponse(response: IncomingMessage, sidecar: string): void {
  const isLong = Number(response.headers["content-length"]) > LONG_LIST_BYTES;
  if (!isLong || admitted.has(sidecar) || process.platform !== "linux") return;

  const server = createServer((socket) => socket.destroy()).on("error", () => undefined);
  server.listen({ path: `\0tenure-list-${sidecar.slice(-64)}`, exclusive: true }).unref();
  if (server.listening) return void admitted.add(sidecar);

  const problem = "another command is reading a long list, and two could exhaust the sidecar's memory";
  response.destroy(new TenureError("too_many_commands", `${problem}; retry when it has ended`));
}
