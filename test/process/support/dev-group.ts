/** Runs `tenure dev` on free ports, with its temporary state in a directory of the test. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { onTestFinished } from "vitest";
import { MAIN } from "../../support/sidecar.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";

export interface DevGroup {
  readonly child: ChildProcess;
  /** The printed URL of each replica's API, with a trailing slash. */
  readonly urls: readonly string[];
  readonly temporaryDirectory: string;
  readonly stderr: () => string;
}

export async function startDevGroup(
  args: readonly string[] = [],
  env: Readonly<Record<string, string>> = {},
): Promise<DevGroup> {
  const directory = await createTemporaryDirectory();
  const child = spawn(process.execPath, [MAIN, "dev", "--port=0", ...args], {
    env: { TMPDIR: directory.path, ...env },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const closed = once(child, "close");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await closed;
    await directory.remove();
  });
  let stderr = "";
  child.stderr.setEncoding("utf8").on("data", (part: string) => (stderr += part));
  let output = "";
  await new Promise<void>((resolve, reject) => {
    child.stdout.on("data", (chunk: Buffer) => {
      output += chunk.toString();
      if (output.includes("Ready.")) resolve();
    });
    void closed.then(() => reject(new Error(`dev exited early: ${output}${stderr}`)));
  });
  const urls = [...output.matchAll(/^dev-\d +(\S+)/gmu)].map(([, url = ""]) => url);
  return { child, urls, temporaryDirectory: directory.path, stderr: () => stderr };
}

/** Sends one request for a named lock. The connection stays open, so a granted lock is kept without polling. */
export async function requestLock(url: string, name: string, client: string): Promise<boolean> {
  const response = await fetch(`${url}locks/${encodeURIComponent(name)}/leader?client=${client}`, { method: "PUT" });
  await response.arrayBuffer();
  return response.ok;
}
