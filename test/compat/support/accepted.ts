/**
 * Checks whether the current program still accepts a setting, flag or command of a released version. Each one is
 * executed, because the reference pages document only the current interface.
 */
import { Readable } from "node:stream";
import { isDeepStrictEqual } from "node:util";
import { runDev } from "../../../src/cli/dev.ts";
import { type Settings, VARIABLES } from "../../../src/config/variables.ts";
import { runCommand } from "../../../src/cli/run-command.ts";
import { readSettings } from "../../../src/config/read-settings.ts";
import { inject } from "../../../src/cli/inject/inject.ts";
import { captureConsole } from "../../support/console.ts";
import { startApiFixture } from "../../support/lock-api.ts";
import { reserveDeadPort } from "../../support/dead-port.ts";
import { TOKEN } from "../../support/run-command.ts";

/** The minimal environment that starts a sidecar in a pod. */
const BASE = {
  TENURE_SERVICE: "app-peers.test",
  TENURE_DATA_DIR: "/data",
  TENURE_TLS_DIR: "/tls",
  KUBERNETES_SERVICE_HOST: "10.96.0.1",
};
const KINDS = new Map<string, string>(Object.values(VARIABLES).map(({ name, type: kind }) => [name, kind.allowed]));
/** Values for the flags that require one. */
const FLAG_VALUES: Readonly<Record<string, string>> = {
  "--to": "app-2",
  "--confirm": "0123",
};
const UNKNOWN = /unknown (?:command|variable|flag)|Unknown option|unexpected argument/u;

/** Returns null if this kind of fact cannot be checked by executing it. */
export async function isAccepted(subject: string, value: string): Promise<boolean | null> {
  const [kind, name = "", verb = "", ...rest] = subject.split(" ");
  if (kind === "command") return verb === "ends" ? endsWith(name, rest.at(-1) ?? "") : isCommandAccepted(name, verb);
  if (kind !== "setting") return null;
  if (verb === "by") return isDeepStrictEqual(settingsWith({ [name]: value }), settingsWith({}));
  return isSettingAccepted(name, rest.join(" "));
}

function settingsWith(env: Readonly<Record<string, string>>): Settings | null {
  const invocation = readSettings({ ...BASE, ...env }, "app-0");
  return invocation.kind === "settings" ? invocation.settings : null;
}

function isSettingAccepted(name: string, text: string): boolean {
  const invocation = readSettings({ ...BASE, [name]: text || "x" }, "app-0");
  const faults = invocation.kind === "faults" ? invocation.faults.filter((fault) => fault.name === name) : [];
  // Ignore errors from constraints between settings.
  return !faults.some(({ problem, allowed }) => UNKNOWN.test(problem) || (text !== "" && allowed === KINDS.get(name)));
}

async function isCommandAccepted(command: string, flag: string): Promise<boolean> {
  if (command === "dev") return isDevAccepted(flag);
  if (command === "inject") return isInjectAccepted(flag);
  const { api, application } = await startApiFixture();
  application.hold(TOKEN);
  application.onResign(async () => application.follow("app-2"));
  const value = FLAG_VALUES[flag] ?? [];
  const { err } = await run(api.port, command, ...(flag === "" ? [] : [flag, value].flat()));
  return !UNKNOWN.test(err);
}

/** `dev` is not a client command. With `--help`, it parses its flags but starts no group. */
async function isDevAccepted(flag: string): Promise<boolean> {
  const args = [...(flag === "" ? [] : [flag, "1"]), "--help"];
  const { result } = await captureConsole(() => runDev(args, {}, () => Promise.reject(new Error("unexpected start"))));
  return result === 0;
}

async function isInjectAccepted(flag: string): Promise<boolean> {
  const host = { stdin: Readable.from([]), env: {}, program: "" };
  const { stderr } = await inject([...(flag === "" ? [] : [flag]), "--help"], host);
  return !UNKNOWN.test(stderr);
}

/** Sets up the situation that the exit status stands for, and checks that the command exits with it. */
async function endsWith(command: string, status: string): Promise<boolean> {
  const { api, application } = await startApiFixture();
  application.hold(TOKEN);
  const knowsNext = status !== "3";
  if (!knowsNext && command === "status") application.follow(null);
  application.onResign(async () => {
    if (knowsNext) application.follow("app-2");
    else application.failWith(new Error("the sidecar stops"));
  });
  const flags = status === "2" ? ["--no-such-flag"] : [];
  const port = status === "1" ? await reserveDeadPort() : api.port;
  return (await run(port, command, ...flags)).status === Number(status);
}

async function run(
  port: number,
  ...argv: readonly string[]
): Promise<{ readonly status: number; readonly err: string }> {
  const env = { TENURE_HTTP_PORT: String(port) };
  const { result: status, err } = await captureConsole(() => runCommand(argv, env, "0.0.0"));
  return { status, err };
}
