/** A failed assertion in a request handler must end the process, not just produce a 500 response. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { describe, expect, it } from "vitest";
import { present } from "../../../../src/base/assert.ts";
import { sendRequest } from "../../../support/http.ts";
import { HANG_TIMEOUT_MS } from "../../../support/timeout.ts";

const MODULES = [
  "../../../../src/adapters/api/server.ts",
  "../../../../src/base/assert.ts",
  "../../../../src/base/errors.ts",
].map((path) => new URL(path, import.meta.url).href);
const FAKE = new URL("../../../support/fake-application.ts", import.meta.url).href;

/** Starts the API in a child process whose application throws `error`, requests `path`, and waits for the exit. */
async function runUntilExit(
  error: string,
  path: string,
): Promise<{ status: number | null; httpStatus: number; stderr: string }> {
  const program = `
    import { startLockApi } from ${JSON.stringify(MODULES[0])};
    import { AssertionError } from ${JSON.stringify(MODULES[1])};
    import { TenureError } from ${JSON.stringify(MODULES[2])};
    import { createFakeApplication } from ${JSON.stringify(FAKE)};
    const application = createFakeApplication();
    application.hold(7);
    const api = await startLockApi({
      application, overview: application, features: [], host: "127.0.0.1", port: 0, socketPath: null,
      limits: { settings: { connectionsCheckingInterval: ${HANG_TIMEOUT_MS} } },
      onFault: (code, where) => process.stderr.write("fault " + code + " " + where + "\\n"),
    });
    application.failWith(new ${error});
    process.send(api.port);
    process.once("message", () => process.exit(0));
  `;
  const child = spawn(process.execPath, ["--input-type=module", "--eval", program], {
    stdio: ["ignore", "inherit", "pipe", "ipc"],
  });
  let stderr = "";
  present(child.stderr, "stderr is a pipe").on("data", (chunk: Buffer) => {
    stderr += chunk.toString();
  });
  const closed = once(child, "close") as Promise<[number | null]>;
  const [port] = (await once(child, "message")) as [number];
  const { status: httpStatus } = await sendRequest({ port, path });
  // The callback ignores the error from a child that has already exited.
  child.send("exit", () => undefined);
  const [status] = await closed;
  return { status, httpStatus, stderr };
}

describe("an error in a request handler", () => {
  it.each(["/leader", "/cluster"])("for %s ends the process if it is a failed assertion", async (path) => {
    const { status, httpStatus, stderr } = await runUntilExit('AssertionError("two holders")', path);
    expect(httpStatus).toBe(500);
    expect(status).toBe(1);
    expect(stderr).toContain(`fault internal ${path}\n`);
    expect(stderr).toContain("AssertionError: two holders");
  });

  it("ends the process if it is fatal to the node, such as clock_backwards", async () => {
    const { status, stderr } = await runUntilExit('TenureError("clock_backwards", "by 3 ms")', "/leader");
    expect(status).toBe(1);
    expect(stderr).toContain("fault clock_backwards /leader\n");
  });

  it("does not end the process otherwise", async () => {
    const { status, httpStatus, stderr } = await runUntilExit('Error("boom")', "/cluster");
    expect(httpStatus).toBe(500);
    expect(stderr).toBe("fault internal /cluster\n");
    expect(status).toBe(0);
  });
});
