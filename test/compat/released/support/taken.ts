/**
 * Whether today's program still takes a setting, a flag or a command of a released version: it is tried, because the
 * reference pages speak of today's only.
 */
import { isDeepStrictEqual } from "node:util";
import { type Settings, VARIABLES } from "../../../../src/config/variables.ts";
import { runLegacyCommand } from "../../../../src/compat/commands.ts";
import { type Invocation, parseInvocation } from "../../../../src/compat/invocation.ts";
import { printedBy } from "../../../support/console.ts";
import { startBench } from "../../../support/lock-api.ts";
import { portOfNobody } from "../../../support/nobody.ts";
import { TOKEN } from "../../../support/run-command.ts";

/** The least that starts a sidecar in a pod. */
const BASE = {
  TENURE_SERVICE: "app-peers.test",
  TENURE_DATA_DIR: "/data",
  TENURE_TLS_DIR: "/tls",
  KUBERNETES_SERVICE_HOST: "10.96.0.1",
};
const KINDS = new Map<string, string>(Object.values(VARIABLES).map(({ name, kind }) => [name, kind.allowed]));
/** Of flags that need one. */
const FLAG_VALUES: Readonly<Record<string, string>> = {
  "--to": "app-2",
  "--confirm": "0123",
  "--lost": "app-0",
  "--http-host": "127.0.0.1",
  "--http-socket": "/nowhere",
};
const UNKNOWN = /no such (?:command|variable|flag)|Unknown option|does not take/u;

/** Null: no fact that can be tried. */
export async function isTaken(subject: string, value: string): Promise<boolean | null> {
  const [kind, name = "", verb = "", ...rest] = subject.split(" ");
  if (kind === "flag") return isFlagTaken(name, value);
  if (kind === "command") return verb === "ends" ? endsWith(name, rest.at(-1) ?? "") : isCommandTaken(name, verb);
  if (kind !== "setting") return null;
  if (verb === "by") return isDeepStrictEqual(settingsWith({ [name]: value }), settingsWith({}));
  return isSettingTaken(name, rest.join(" "));
}

function settingsWith(env: Readonly<Record<string, string>>): Settings | null {
  const meaning = parseInvocation([], { ...BASE, ...env }, "app-0");
  return meaning.kind === "sidecar" ? meaning.settings : null;
}

function withSetting(name: string, text: string): Invocation {
  return parseInvocation([], { ...BASE, [name]: text }, "app-0");
}

function isSettingTaken(name: string, text: string): boolean {
  const meaning = withSetting(name, text || "x");
  const faults = meaning.kind === "faults" ? meaning.faults.filter((fault) => fault.name === name) : [];
  // A rule between settings may have something against it.
  return !faults.some(({ problem, allowed }) => UNKNOWN.test(problem) || (text !== "" && allowed === KINDS.get(name)));
}

/** It does what its variable does, whether the value is a good one or not. */
function isFlagTaken(flag: string, variable: string): boolean {
  const meaning = parseInvocation(["run", `${flag}=1`], BASE, "app-0");
  return isDeepStrictEqual(meaning, withSetting(variable, "1")) && isSettingTaken(variable, "");
}

async function isCommandTaken(command: string, flag: string): Promise<boolean> {
  const { api, application } = await startBench();
  application.hold(TOKEN);
  application.onResign(async () => application.follow("app-2"));
  const value = flag === "--http-port" ? String(api.port) : (FLAG_VALUES[flag] ?? []);
  const { err } = await run(api.port, command, ...(flag === "" ? [] : [flag, value].flat()));
  return !UNKNOWN.test(err);
}

/** Brings about what that exit status means. */
async function endsWith(command: string, status: string): Promise<boolean> {
  const { api, application } = await startBench();
  application.hold(TOKEN);
  const knowsNext = status !== "3";
  if (!knowsNext && command === "status") application.follow(null);
  application.onResign(async () => {
    if (knowsNext) application.follow("app-2");
    else application.breakWith(new Error("the sidecar stops"));
  });
  const flags = status === "2" ? ["--no-such-flag"] : [];
  const port = status === "1" ? await portOfNobody() : api.port;
  return (await run(port, command, ...flags)).status === Number(status);
}

async function run(
  port: number,
  ...argv: readonly string[]
): Promise<{ readonly status: number; readonly err: string }> {
  const env = { TENURE_HTTP_PORT: String(port) };
  const { result: status, err } = await printedBy(() => runLegacyCommand(argv, env, "0.0.0"));
  return { status, err };
}
