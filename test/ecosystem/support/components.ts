/** Runs the controllers of scripts/ecosystem.ts as processes of the test, in the network of the test cluster. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { definitionsOf, pathOf, type ToolName } from "../../../scripts/tools.ts";
import { CLUSTER_TIMEOUT_MS, TIMEOUT_FLAG } from "../../cluster/support/kubernetes.ts";
import { waitFor } from "../../support/timeout.ts";

/** The result of `cleanUpAfterAll`. */
export type Defer = (step: () => unknown) => void;

const KEPT_CHARACTERS = 8_000;
export const KUBECONFIG = process.env["KUBECONFIG"] ?? "";

export const until = <T>(attempt: () => T | Promise<T>): Promise<T> => waitFor(attempt, CLUSTER_TIMEOUT_MS, 2_000);

export async function kubectl(args: readonly string[], input = ""): Promise<string> {
  const call = promisify(execFile)("kubectl", args, { timeout: CLUSTER_TIMEOUT_MS });
  call.child.stdin?.end(input);
  return (await call).stdout;
}

export async function installDefinitions(name: ToolName): Promise<void> {
  const files = `--filename=${definitionsOf(name)}`;
  await kubectl(["apply", "--server-side", files]);
  await kubectl(["wait", "--for=condition=Established", files, TIMEOUT_FLAG]);
}

/**
 * Runs a program until the end of the suite, which fails if the program has exited before.
 *
 * @param wrapper a command that starts the program
 */
export function startComponent(
  defer: Defer,
  name: ToolName,
  args: readonly string[],
  wrapper: readonly string[] = [],
): void {
  const [program, ...rest] = [...wrapper, pathOf(name)];
  // cert-manager resolves the paths in a kubeconfig from its working directory.
  const child = spawn(program, [...rest, ...args], { cwd: dirname(KUBECONFIG) });
  const closed = once(child, "close");

  let log = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => (log = `${log}${text}`.slice(-KEPT_CHARACTERS)));
  }
  child.once("exit", () => child.killed || console.error(`${name} has exited:\n${log}`));

  defer(async () => {
    if (!child.kill("SIGKILL")) throw new Error(`${name} exited before the end of the tests`);
    await closed;
  });
}
