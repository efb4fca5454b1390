/** tenure-run in a container whose program changes its user: it stops the program, or else ends the container. */
import { spawnSync } from "node:child_process";
import { chmodSync, chownSync, copyFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { startGroup } from "../support/process-test.ts";
import { workIntervalsOf } from "../support/singletons.ts";
import { NEEDS, startTenureRun, urlOf, waitForOutput } from "./support/tenure-run.ts";
import { checkJournalAtEnd } from "./support/work-journal.ts";

const NAMESPACES = ["--pid", "--fork", "--kill-child", "--mount-proc"];
const hasNamespaces = spawnSync("unshare", [...NAMESPACES, "true"]).status === 0;
const needs = hasNamespaces ? NEEDS : " (needs root to create namespaces)";

const NOBODY = 65_534;
const SETTINGS = { size: 1, leaseDuration: "3s", env: { TENURE_DRAIN_TIMEOUT: "1s" } };
const HIDE_PROCESSES = ["sh", "-c", 'mount -t proc -o hidepid=2,gid=1 proc /proc && exec "$@"', "sh"];
const WRAPPER = ["sh", "-c", '"$@"; exit $?', "sh"];

function container(capabilities: string, setup: readonly string[] = []): readonly string[] {
  return ["unshare", ...NAMESPACES, ...setup, "setpriv", "--bounding-set", capabilities];
}

/** tenure-run lacks CAP_KILL here, and cannot look up the program's user either. */
const POWERLESS = container("-all,+setuid", HIDE_PROCESSES);
/** Changes its user and writes to JOURNAL. With the argument "orphan", it leaves that to a child and exits. */
const WORKER = `
import os, signal, sys, time
journal = os.open(os.environ.get("JOURNAL", os.devnull), os.O_WRONLY | os.O_APPEND | os.O_CREAT)
def work():
    token, pod = os.environ["TENURE_TOKEN"], os.environ["TENURE_URL"]
    os.write(journal, f"{token} {os.getpid()} {time.monotonic_ns()} {pod}\\n".encode())
signal.signal(signal.SIGTERM, lambda *_: os._exit(7))
os.setuid(${NOBODY})
work()
print("up", flush=True)
if "orphan" in sys.argv:
    if child := os.fork():
        os.setpgid(child, child)
        os._exit(0)
while "once" not in sys.argv:
    work()
    time.sleep(0.005)`;
const PROGRAM = ["python3", "-c", WORKER];
/** Fails as soon as the program has changed its user. */
const FAILING_PROBE = JSON.stringify({
  exec: { command: ["sh", "-c", 'test ! -s "$JOURNAL"'] },
  periodSeconds: 1,
  timeoutSeconds: 30,
  failureThreshold: 1,
  terminationGracePeriodSeconds: 1,
});

describe.skipIf(needs !== "")(`tenure-run with a program that changes its user${needs}`, () => {
  it("delivers signals without CAP_KILL, and to processes that /proc hides", async () => {
    const sidecar = (await startGroup(SETTINGS)).member("app-0");
    const withoutKill = container("-all,+setuid");
    expect(await startTenureRun(urlOf(sidecar), [...PROGRAM, "orphan"], {}, withoutKill).exited).toBe(0);
    for (const within of [withoutKill, container("-all,+setuid,+kill", HIDE_PROCESSES)]) {
      const singleton = startTenureRun(urlOf(sidecar), ["--then", "exit", ...PROGRAM], {}, within);
      await waitForOutput(singleton, "up\n");
      await sidecar.request("PUT", "/eligibility", { body: { eligible: false } });
      expect(await singleton.exited).toBe(7);
      await sidecar.request("PUT", "/eligibility", { body: { eligible: true } });
    }
  });

  it("ends the container before the successor starts, whatever stops the program", async () => {
    const group = await startGroup(SETTINGS);
    const url = urlOf(group.member("app-0"));
    const cases = [
      { args: ["--max-hold", "3s", ...PROGRAM] },
      { args: ["--try", "--keep", "0", "--max-hold", "3s", ...PROGRAM] },
      { args: ["--max-hold", "3s", ...PROGRAM], wrapper: WRAPPER, log: "but tenure-run is not PID 1" },
      { args: ["--liveness-probe", FAILING_PROBE, ...PROGRAM] },
      { args: [...PROGRAM, "orphan"] },
      { args: ["--max-hold", "7s", ...PROGRAM, "orphan"], wrapper: WRAPPER, log: "Keeping the lock" },
    ];
    await Promise.all(
      cases.map(async ({ args, wrapper = [], log = "which ends the container" }, index) => {
        const [lock, env] = [["--lock", `lock ${index}`], { JOURNAL: join(group.directory, `journal-${index}`) }];
        checkJournalAtEnd(env.JOURNAL);
        const first = startTenureRun(url, [...lock, ...args], env, [...POWERLESS, ...wrapper]);
        await waitForOutput(first, "up\n");
        await startTenureRun(url, [...lock, ...PROGRAM, "once"], env).exited;
        expect(workIntervalsOf(env.JOURNAL)).toHaveLength(2);
        expect(await first.exited).toBe(125);
        expect(first.output).toContain(log);
      }),
    );
  });

  it("ends the container in a transfer, and when the sidecar freezes or crashes", async () => {
    await Promise.all(
      (["transfer", "pause", "crash"] as const).map(async (cause) => {
        const group = await startGroup({ ...SETTINGS, size: 3 });
        const holder = await group.untilFormed();
        const env = { JOURNAL: join(group.directory, "journal") };
        checkJournalAtEnd(env.JOURNAL);
        const first = startTenureRun(urlOf(holder), PROGRAM, env, POWERLESS);
        await waitForOutput(first, "up\n");
        for (const member of group.othersThan(holder)) startTenureRun(urlOf(member), PROGRAM, env);
        await (cause === "transfer" ? holder.request("POST", "/transfer") : holder[cause]());
        await group.until("the successor", () => workIntervalsOf(env.JOURNAL)[1] ?? null);
        expect(await first.exited).toBe(125);
        expect(first.output).toMatch(/cannot kill process \d+: .* KILL in securityContext/u);
        await Promise.all(group.members.map((member) => member.crash()));
      }),
    );
  });

  it("warns at startup only if the program can change its user and CAP_KILL is missing", async () => {
    const group = await startGroup(SETTINGS);
    const setuidFile = join(group.directory, "setuid");
    copyFileSync("/bin/true", setuidFile);
    chownSync(setuidFile, NOBODY, NOBODY);
    chmodSync(setuidFile, 0o4755);
    for (const [within, program, warns] of [
      [container("-all,+setuid"), "true", true],
      [container("-all"), setuidFile, true],
      [[...container("-all"), "--no-new-privs"], setuidFile, false],
      [container("-all,+setuid,+kill"), setuidFile, false],
      [[...container("-all"), ...WRAPPER], "true", false],
    ] as const) {
      const singleton = startTenureRun(urlOf(group.member("app-0")), [program], {}, within);
      expect(await singleton.exited).toBe(0);
      expect(singleton.output.includes("CAP_KILL"), `${within.join(" ")} ${program}`).toBe(warns);
    }
  });
});
