/** Runs the image's entrypoint as the first process of a PID namespace, as a container runtime does. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { childOf } from "../support/child-of.ts";
import { ENTRYPOINT, MAIN } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { waitFor, WAIT_TIMEOUT_MS } from "../support/timeout.ts";
import { hasNamespaces, UNSHARE } from "./support/container.ts";

const TENURE = join(dirname(MAIN), "tenure");
const reason = existsSync(TENURE) ? (hasNamespaces ? null : "needs root to create namespaces") : "needs go";

interface Container {
  /** Returns the process IDs outside the namespace as soon as Node.js exists. The program must keep running. */
  readonly processes: () => Promise<{ readonly first: number; readonly node: number }>;
  readonly status: Promise<unknown>;
  readonly printed: (text: string) => Promise<void>;
}

const untilChildOf = (pid: number | undefined): Promise<number> => waitFor(() => childOf(pid), WAIT_TIMEOUT_MS, 1);

async function start(command: readonly string[], variables: Readonly<Record<string, string>> = {}): Promise<Container> {
  const directory = await createTemporaryDirectory();
  const env = {
    PATH: `${dirname(process.execPath)}:${process.env["PATH"]}`,
    TENURE_NAME: "app-0",
    TENURE_INSECURE_PEERS: "true",
    TENURE_DATA_DIR: join(directory.path, "data"),
    TENURE_GROUP_LEASE: `file:${directory.path}`,
    TENURE_SIGTERM: "handover",
    TENURE_PEER_HOST: "127.0.0.1",
    TENURE_OPS_HOST: "127.0.0.1",
    TENURE_PEER_PORT: "0",
    TENURE_HTTP_PORT: "0",
    TENURE_OPS_PORT: "0",
    ...variables,
  };
  const outer = spawn("unshare", [...UNSHARE.slice(1), ...command], { env, stdio: ["ignore", "pipe", "pipe"] });
  const status = once(outer, "close").then(([code]: readonly unknown[]) => code);
  onTestFinished(async () => {
    outer.kill("SIGKILL");
    await status;
    await directory.remove();
  });
  let output = "";
  for (const stream of [outer.stdout, outer.stderr])
    stream.setEncoding("utf8").on("data", (part: string) => (output += part));
  const processes: Container["processes"] = async () => {
    const first = await untilChildOf(outer.pid);
    return { first, node: await untilChildOf(first) };
  };
  const printed = (text: string): Promise<void> => waitFor(() => expect(output).toContain(text));
  return { processes, status, printed };
}

const script = (source: string): readonly string[] => [TENURE, "--", "node", "-e", source];

describe.skipIf(reason !== null)(`the image's entrypoint${reason === null ? "" : ` (${reason})`}`, () => {
  it("ends on a SIGTERM that arrives as Node.js starts", async () => {
    const { processes, status } = await start(ENTRYPOINT);
    const { first } = await processes();
    process.kill(first, "SIGTERM");
    // The status is 0 if the test was so slow that the sidecar has started.
    expect([143, 0]).toContain(await status);
  });

  it("ends on a SIGTERM that arrives while Node.js loads a program", async () => {
    const { processes, status, printed } = await start(script('fs.writeSync(1, "loading"); for (;;);'));
    const { first } = await processes();
    await printed("loading");
    process.kill(first, "SIGTERM");
    expect(await status).toBe(143);
  });

  it.each(["SIGTERM", "SIGINT"])("lets a running sidecar stop gracefully on %s", async (signal) => {
    const { processes, status, printed } = await start(ENTRYPOINT);
    const { first } = await processes();
    await printed('"event":"holding"');
    process.kill(first, signal);
    expect(await status).toBe(0);
    await printed('"event":"stopped"');
  });

  it("passes on the arguments, the error output and the exit status", async () => {
    const { status, printed } = await start([...ENTRYPOINT, "--no-such-option"]);
    expect(await status).toBe(2);
    await printed("--no-such-option");
  });

  it("exits with 137 if Node.js is killed, as when it runs out of memory", async () => {
    const { processes, status, printed } = await start(ENTRYPOINT);
    const { node } = await processes();
    await printed('"event":"listening"');
    process.kill(node, "SIGKILL");
    expect(await status).toBe(137);
  });

  it("forwards other signals only if Node.js has a handler for them", async () => {
    const source = 'process.on("SIGUSR2", () => process.exit(7)); console.log("ready"); setInterval(() => {}, 1e3)';
    const { processes, status, printed } = await start(script(source));
    const { first } = await processes();
    await printed("ready");
    for (const signal of ["SIGHUP", "SIGQUIT", "SIGUSR2"]) process.kill(first, signal);
    expect(await status).toBe(7);
  });

  it("keeps running after an orphan has exited", async () => {
    const source = `const orphan = "/proc/" + Number(child_process.execSync("sleep 0.1 >&- 2>&- & echo $!"));
      setInterval(() => fs.existsSync(orphan) || process.exit(7), 10)`;
    expect(await (await start(script(source))).status).toBe(7);
  });
});
