/** Runs tenure-run's probes against real programs. The Go tests of the command cover the timing and each protocol. */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { beforeAll, describe, expect, it } from "vitest";
import { LocalGroup } from "../support/local-group.ts";
import type { Singleton } from "../support/singletons.ts";
import { waitFor } from "../support/timeout.ts";
import { freePort } from "./support/free-port.ts";
import { type Environment, isAlive, NEEDS, startTenureRun, urlOf, waitForOutput } from "./support/tenure-run.ts";

const TWO_PERIODS_MS = 2_000;
const SLEEPER = ["sh", "-c", "trap 'exit 0' TERM; echo up; sleep 1000 & wait"];
const SERVER = `
import http.server, os, socketserver
address = (os.environ["TENURE_POD_IP"], int(os.environ["PORT"]))
server = socketserver.TCPServer(address, http.server.SimpleHTTPRequestHandler)
print("pid", os.getpid(), flush=True)
server.serve_forever()`;
/** A loopback address that only this process uses, so a free port on it stays free. */
const POD_IP = `127.${64 + (process.pid >> 16)}.${(process.pid >> 8) & 255}.${process.pid & 255}`;

function probe(kind: string, fields: object): string {
  return `--${kind}-probe=${JSON.stringify({ periodSeconds: 1, timeoutSeconds: 30, ...fields })}`;
}

const shell = (script: string, ...args: readonly string[]): object => ({
  exec: { command: ["sh", "-c", script, "probe", ...args] },
});

describe.skipIf(NEEDS !== "")(`tenure-run's probes${NEEDS}`, () => {
  let group: LocalGroup;
  beforeAll(async () => {
    group = await LocalGroup.start({ size: 1, leaseDuration: "4s" });
    return () => group.stop();
  });
  const run = (args: readonly string[], env?: Environment): Singleton =>
    startTenureRun(urlOf(group.member("app-0")), args, env);
  const file = (name: string): string => join(group.directory, name);

  it.each([
    ["httpGet", { httpGet: { port: "web" }, timeoutSeconds: 3 }, "SIGSTOP", "timed out after 3s"],
    ["tcpSocket", { tcpSocket: { port: "web" } }, "SIGKILL", "connection refused"],
  ] as const)("replace a program that stops responding to %s", async (_, handler, signal, reason) => {
    const env = { TENURE_POD_IP: POD_IP, PORT: String(await freePort()) };
    const liveness = probe("liveness", { ...handler, failureThreshold: 1, terminationGracePeriodSeconds: 1 });
    const probes = [probe("startup", { ...handler, failureThreshold: 60 }), liveness, probe("readiness", handler)];
    const program = ["sh", "-c", 'trap "" TERM; cd "$1"; python3 -c "$0"; sleep 1000', SERVER, group.directory];
    const singleton = run([...probes, `--named-port=web=${env.PORT}`, ...program], env);
    await waitForOutput(singleton, "the program is ready");
    const standby = run(SLEEPER);
    await waitForOutput(singleton, "pid ");
    const pid = Number(/pid (\d+)/u.exec(singleton.output)?.[1]);
    process.kill(pid, signal);
    expect(await singleton.exited).toBe(137);
    expect(singleton.output).toMatch(new RegExp(`its liveness probe failed \\(1 of 1\\): .*${reason}`, "u"));
    expect(isAlive(pid)).toBe(false);
    await waitForOutput(standby, "up\n");
  });

  it("stop a program that never starts, and report the command's output", async () => {
    const startup = probe("startup", shell('echo "$1" $TENURE_TOKEN >&2; exit 3', "$(SECRET) $$(SECRET)"));
    const singleton = run([startup, ...SLEEPER], { SECRET: 'a"b' });
    expect(await singleton.exited).toBe(124);
    expect(singleton.output).toMatch(/startup probe failed \(3 of 3\): sh exited with status 3: a"b \$\(SECRET\) \d+/u);
  });

  it("kill a command that exceeds its timeout, together with its children", async () => {
    const handler = shell('sleep 1000 & echo $! >>"$1"; wait', file("pids"));
    const singleton = run([probe("readiness", { ...handler, timeoutSeconds: 1, failureThreshold: 1 }), ...SLEEPER]);
    await waitForOutput(singleton, "the program is not ready: timed out after 1s");
    await waitFor(() => expect(isAlive(Number.parseInt(readFileSync(file("pids"), "utf8"), 10))).toBe(false));
  });

  it("keep the lock while a program is not ready or a command is missing", async () => {
    const readiness = probe("readiness", { ...shell('test -e "$1"', file("ready")), failureThreshold: 1 });
    const liveness = probe("liveness", { exec: { command: ["no-such-probe"] }, failureThreshold: 1 });
    writeFileSync(file("ready"), "");
    const singleton = run([readiness, liveness, ...SLEEPER]);
    await waitForOutput(singleton, "the program is ready");
    await waitForOutput(singleton, "warning: the liveness probe neither passes nor fails");
    rmSync(file("ready"));
    await waitForOutput(singleton, "the program is not ready");
    writeFileSync(file("ready"), "");
    await waitFor(() => expect(singleton.output.match(/program is ready/gu)).toHaveLength(2));
    expect(singleton.output).not.toContain("stopping");
  });

  it("keep a program from counting as ready until its liveness probe has passed", async () => {
    const liveness = probe("liveness", { ...shell('test -e "$1"', file("alive")), initialDelaySeconds: 1_000 });
    const singleton = run([liveness, probe("readiness", shell("true")), ...SLEEPER]);
    const state = async (): Promise<unknown> => (await group.member("app-0").cluster()).program?.state;
    await waitForOutput(singleton, "the program is ready");
    await delay(TWO_PERIODS_MS);
    expect(await state()).toBe("starting");

    writeFileSync(file("alive"), "");
    await waitFor(async () => expect(await state()).toBe("ready"));
  });

  it("run neither in a standby pod nor while the program shuts down", async () => {
    const failsAfterSigterm = { ...shell('test ! -e "$1"', file("stopping")), failureThreshold: 1 };
    const shutDown = `touch ${file("stopping")}; until test -e ${file("finish")}; do sleep 0.1; done; exit 5`;
    const program = `trap '${shutDown}' TERM; echo up; sleep 1000 & wait`;
    const singleton = run([probe("liveness", failsAfterSigterm), "sh", "-c", program]);
    await waitForOutput(singleton, "up\n");
    const standby = run([probe("startup", shell('touch "$1"', file("probed"))), ...SLEEPER]);
    await waitForOutput(standby, "waiting for the lock");
    singleton.kill("SIGTERM");
    await group.until("the shutdown", () => (existsSync(file("stopping")) ? true : null));
    await delay(TWO_PERIODS_MS);
    const wasProbed = existsSync(file("probed"));
    writeFileSync(file("finish"), "");
    expect(wasProbed).toBe(false);
    expect(await singleton.exited).toBe(5);
    expect(singleton.output).not.toContain("probe failed");
    await group.until("the successor's probe", () => (existsSync(file("probed")) ? true : null));
  });

  it("do not delay the exit of a program, or count as its children", async () => {
    const startup = probe("startup", { ...shell('touch "$1"; sleep 1000', file("running")), timeoutSeconds: 1000 });
    const singleton = run([startup, "sh", "-c", 'until test -e "$0"; do sleep 0.1; done', file("running")]);
    expect(await singleton.exited).toBe(0);
    expect(singleton.output).not.toContain("left behind");
  });

  it("record a job that fails its probe as failed", async () => {
    const job = ["--lock", "hung", "--try", "--period", "30d"];
    expect(await run([...job, probe("liveness", shell("false")), ...SLEEPER]).exited).toBe(124);
    expect(await run([...job, "--retry-failed", "sh", "-c", "exit 6"]).exited).toBe(6);
  });
});
