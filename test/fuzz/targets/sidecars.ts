/**
 * The CLI against a hostile server in place of the sidecar (src/cli/client.ts).
 *
 * An input is the response to every connection. Invariant: `status` exits with a documented status and prints no
 * terminal control characters.
 */
import { createServer, type Socket } from "node:net";
import { EXIT } from "../../../src/cli/output.ts";
import { runCommand } from "../../../src/cli/run-command.ts";
import { printable } from "../../../src/cli/format.ts";
import { captureConsole } from "../../support/console.ts";
import { createFakeApplication } from "../../support/fake-application.ts";
import { bytesMutator, either } from "../engine/bytes.ts";
import { mutateBody, END } from "../engine/http.ts";
import { require, type Target } from "../engine/target.ts";

export async function open(): Promise<Target> {
  const sockets = new Set<Socket>();
  let response: Buffer = Buffer.alloc(0);
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on("close", () => sockets.delete(socket));
    socket.on("error", () => socket.destroy());
    socket.once("data", () => socket.end(response));
  });
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  const port = typeof address === "object" && address !== null ? String(address.port) : "";
  const application = createFakeApplication();
  application.hold(251_301_442_093_057);
  const seed = (value: unknown, status = "200 OK"): Buffer => {
    const body = JSON.stringify(value);
    const head = `HTTP/1.1 ${status}\r\nContent-Type: application/json\r\nContent-Length: ${Buffer.byteLength(body)}`;
    return Buffer.from(`${head}${END}${body}`);
  };
  const locks = { held: [], waiting: [], locks: null };
  // The seeds must not depend on the clock.
  const standing = { ...application.leader(), remainingMs: 1_463, deadlineMonotonicNs: "3514488514274" };
  const all = { ...standing, ...application.cluster(), standing, ...application.history(), ...locks };
  return {
    covers: ["src/cli/client.ts", "src/cli/commands/status.ts"],
    seeds: [
      seed(all),
      seed(all, "503 Service Unavailable"),
      seed({ error: { code: "shutting_down", message: "the sidecar is stopping" } }, "503 x"),
      seed({ error: { code: "not_found", message: "there is no such route" } }, "404 Not Found"),
      Buffer.from(`HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked${END}2\r\n{}\r\n0\r\n\r\n`),
    ],
    mutate: either(
      [3, mutateBody],
      [
        2,
        bytesMutator([
          "HTTP/1.1 200 OK\r\n",
          "Content-Length: ",
          "Transfer-Encoding: chunked",
          END,
          "\r\n",
          "100 Continue",
        ]),
      ],
    ),
    sample: 30,
    async run(input) {
      response = input;
      const env = { TENURE_HTTP_PORT: port };
      const { result: status, out, err } = await captureConsole(() => runCommand(["status"], env, "0.1.0"));
      require(Object.values<number>(EXIT).includes(status), "the exit status must be a documented one");
      const lines = [...out.split("\n"), ...err.split("\n")];
      require(lines.every((line) => printable(line) === line), "the output must not contain control characters");
      return `${status} ${/^tenure: (\w+)/u.exec(err)?.[1] ?? ""}`;
    },
    async close() {
      for (const socket of sockets) socket.destroy();
      await new Promise<void>((resolve) => void server.close(() => resolve()));
    },
  };
}
