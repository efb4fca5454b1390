/** Runs tenure-run beside real sidecars. Only one program may run at a time, and no process may be left behind. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { readNames } from "../../scripts/release/names.ts";
import { LocalGroup } from "../support/local-group.ts";
import { reserveDeadPort } from "../support/dead-port.ts";
import { type Singleton, type WorkInterval, workIntervalsOf } from "../support/singletons.ts";
import { assertSafety } from "../support/violation.ts";
import { startFailoverFixture } from "./support/failover-fixture.ts";
import {
  type Environment,
  isAlive,
  NEEDS,
  startTenureRun,
  STUBBORN,
  urlOf,
  waitForOutput,
} from "./support/tenure-run.ts";

const TERMINAL = join(import.meta.dirname, "support", "terminal.py");

/** @param programStatus the status with which the job's program would exit if it ran a second time */
async function expectSkipped(exited: Singleton["exited"], programStatus: number): Promise<void> {
  const status = await exited;
  assertSafety(() => expect(status, "the occurrence ran twice").not.toBe(programStatus));
  expect(status).toBe(0);
}

describe.skipIf(NEEDS !== "")(`tenure-run${NEEDS}`, () => {
  it("runs one program at a time while sidecars are killed, paused and partitioned", async () => {
    // Wait until the program's child is also active.
    const fixture = await startFailoverFixture(({ pids }) => pids.size > 1);
    const { group, journal } = fixture;
    const singletons = fixture.urls.map((url) => startTenureRun(url, ["python3", STUBBORN], { JOURNAL: journal }));
    await fixture.next();
    await fixture.breakSidecars();

    const isActive = ({ pids }: WorkInterval): boolean => [...pids].some(isAlive);
    await group.until("all programs to exit", () => (workIntervalsOf(journal).some(isActive) ? null : true));
    for (const singleton of singletons) singleton.kill("SIGTERM");
    await Promise.all(singletons.map(({ exited }) => exited));
  });

  describe("beside one sidecar", () => {
    let group: LocalGroup;
    beforeAll(async () => {
      group = await LocalGroup.start({ size: 1 });
      return () => group.stop();
    });
    const run = (args: readonly string[], env?: Environment, within?: readonly string[]): Singleton =>
      startTenureRun(urlOf(group.member("app-0")), args, env, within);

    it("exits with the program's status, and kills its remaining children", async () => {
      const singleton = run(["--", "sh", "-c", "sleep 1000 & echo child $!; exit 7"]);
      expect(await singleton.exited).toBe(7);
      const pid = Number(/child (\d+)/u.exec(singleton.output)?.[1]);
      expect(isAlive(pid)).toBe(false);
      // tenure-run has resigned, so the lock is available immediately.
      expect(await run(["sh", "-c", "kill -KILL $$"]).exited).toBe(137);
    });

    it("forwards signals to the program only", async () => {
      const singleton = run([
        "sh",
        "-c",
        "trap 'echo hup' HUP; trap 'echo term; exit 3' TERM; echo up; while :; do sleep 0.1; done",
      ]);
      await waitForOutput(singleton, "up\n");
      singleton.kill("SIGHUP");
      await waitForOutput(singleton, "hup\n");
      singleton.kill("SIGTERM");
      expect(await singleton.exited).toBe(3);
      expect(singleton.output).toContain("term\n");
    });

    it.each([
      ["an entrypoint without exec", "W; echo unreachable"],
      [
        "a pipe whose slow reader must receive the final output",
        "W | while read -r line; do sleep 0.2; echo log: $line; done",
      ],
    ])("gives a program time to save its work behind %s", async (_, script) => {
      const worker = "trap 'echo stops; sleep 1; echo saved; exit' TERM; echo up; while :; do sleep 0.1; done";
      const singleton = run(["sh", "-c", script.replace("W", 'sh -c "$WORKER"')], { WORKER: worker });
      await waitForOutput(singleton, "up\n");
      singleton.kill("SIGTERM");
      expect(await singleton.exited).toBe(143);
      expect(singleton.output).toContain("stops\n");
      expect(singleton.output).toContain("saved\n");
      expect(singleton.output).not.toContain("unreachable");
    });

    it("stops a program whose postStart hook fails, after its preStop hook", async () => {
      const hook = (script: string): string => JSON.stringify({ exec: { command: ["sh", "-c", script] } });
      const hooks = ["--post-start-hook", hook("echo no schema; exit 2"), "--pre-stop-hook", hook("exit 4")];
      const singleton = run([...hooks, "sleep", "1000"]);
      expect(await singleton.exited).toBe(143);
      expect(singleton.output).toMatch(
        /postStart hook failed: .* status 2: no schema\n.*preStop hook failed: .* status 4/u,
      );
    });

    it("lets a program read its terminal", async () => {
      const singleton = run(["sh", "-c", "read line; echo the program read $line"], {}, ["python3", TERMINAL, "hello"]);
      expect(await singleton.exited).toBe(0);
      expect(singleton.output).toContain("the program read hello");
    });

    it("passes TENURE_GODEBUG to the program as its only GODEBUG", async () => {
      const singleton = run(["env"], { GODEBUG: "", TENURE_GODEBUG: "tlsrsakex=1" });
      expect(await singleton.exited).toBe(0);
      expect(singleton.output.match(/^GODEBUG=.*/gmu)).toEqual(["GODEBUG=tlsrsakex=1"]);
    });

    it("explains why a program that daemonizes is killed", async () => {
      const singleton = run(["sh", "-c", "setsid sleep 1000 &"]);
      expect(await singleton.exited).toBe(0);
      expect(singleton.output).toMatch(/killing the processes that it left behind: \w+\. If the program daemonizes/u);
    });

    it("lets a terminating program take its time while the lock is renewed", async () => {
      const singleton = run(["sh", "-c", "trap 'sleep 4; exit 5' TERM; echo up; while :; do sleep 0.1; done"]);
      await waitForOutput(singleton, "up\n");
      singleton.kill("SIGTERM");
      expect(await singleton.exited).toBe(5);
    });

    it("stops a shell and its children, and restarts them with a higher token", async () => {
      const singleton = run(["sh", "-c", "echo token $TENURE_TOKEN; sleep 1000; echo survived"]);
      await waitForOutput(singleton, "token ");
      await group.member("app-0").request("PUT", "/eligibility", { body: { eligible: false } });
      await waitForOutput(singleton, "stopping ");
      await group.member("app-0").request("PUT", "/eligibility", { body: { eligible: true } });
      const tokens = await group.until("a second start", () => {
        const found = [...singleton.output.matchAll(/^token (\d+)$/gmu)].map(([, token]) => Number(token));
        return found.length === 2 ? found : null;
      });
      assertSafety(() => expect(tokens[1]).toBeGreaterThan(tokens[0] ?? Infinity));
      expect(singleton.output).not.toContain("survived");
      expect(singleton.output).not.toContain("killing");
    });

    it("exits after losing the lock with --then exit", async () => {
      const singleton = run(["--then", "exit", "--", "sh", "-c", "echo up; exec sleep 1000"]);
      await waitForOutput(singleton, "up\n");
      await group.member("app-0").request("PUT", "/eligibility", { body: { eligible: false } });
      expect(await singleton.exited).toBe(143);
      await group.member("app-0").request("PUT", "/eligibility", { body: { eligible: true } });
    });

    it("runs programs with different locks concurrently", async () => {
      const [report, clean] = ["report", "clean"].map((lock) =>
        run(["--lock", lock, "sh", "-c", "echo up; sleep 1000"]),
      );
      for (const each of [report, clean]) await waitForOutput(each ?? expect.fail(), "up\n");
    });

    it("runs a job once with --try, and reports when it skips the job", async () => {
      const job = ["--lock", "nightly report", "--try", "sh", "-c", "echo ran; exit 3"];
      expect(await run(job).exited).toBe(3);
      const late = run(job);
      expect(await late.exited).toBe(0);
      expect(late.output).toMatch(/^tenure-run: warning: skipped job "nightly report": .+\n$/u);
      expect(await run(["--keep", "0s", "--lock", "other", "--try", "true"]).exited).toBe(0);
      expect(await run(["--lock", "other", "--try", "sh", "-c", "exit 4"]).exited).toBe(4);
    });

    it("runs each occurrence once with --due and --period, regardless of the keep time", async () => {
      const start = (...options: readonly string[]): Singleton["exited"] =>
        run([...options, "--try", "sh", "-c", "exit 3"]).exited;
      const due = Math.floor(Date.now() / 1000) - 600;
      const rfc3339 = new Date(due * 1000).toISOString().replace("T", " ").replace(".000Z", "+00:00");
      expect(await start("--lock", "due", "--keep", "0s", "--due", String(due))).toBe(3);
      await expectSkipped(start("--lock", "due", "--keep", "0s", "--due", rfc3339), 3);
      expect(await start("--lock", "due", "--keep", "1h", "--due", String(due + 60))).toBe(3);
      expect(await start("--lock", "due", "--keep", "1h", "--due", String(due + 120))).toBe(3);

      const everyThirtyDays = ["--lock", "period", "--keep", "0s", "--period", "30d"];
      expect(await start(...everyThirtyDays)).toBe(3);
      await expectSkipped(start(...everyThirtyDays), 3);
    });

    it("runs an occurrence again with --retry-failed only if it has failed", async () => {
      const start = (lock: string, script: string, ...options: readonly string[]): Singleton =>
        run(["--lock", lock, "--try", "--period", "30d", ...options, "sh", "-c", script]);
      expect(await start("retried", "exit 3").exited).toBe(3);
      const skipped = start("retried", "exit 4");
      await expectSkipped(skipped.exited, 4);
      expect(skipped.output).toMatch(/warning: skipped job "retried": .*already failed.*--retry-failed/u);
      const retry = start("retried", "echo again", "--retry-failed");
      expect(await retry.exited).toBe(0);
      expect(retry.output).toContain("again\n");
      const duplicate = start("retried", "exit 5", "--retry-failed");
      await expectSkipped(duplicate.exited, 5);
      expect(duplicate.output).toMatch(/^tenure-run: skipped job "retried": .*succeeded/u);

      const terminated = start("terminated", "echo up; exec sleep 1000");
      await waitForOutput(terminated, "up\n");
      terminated.kill("SIGTERM");
      expect(await terminated.exited).toBe(143);
      const late = start("terminated", "exit 6", "--retry-failed");
      await expectSkipped(late.exited, 6);
      expect(late.output).toContain("interrupted");
    });

    it.each(["SIGTERM", "SIGINT", "SIGQUIT", "SIGHUP"] as const)(
      "records a job as interrupted if it exits with 0 after %s",
      async (signal) => {
        const job = ["--lock", signal, "--try", "--period", "30d"];
        const first = run([
          ...job,
          "sh",
          "-c",
          "trap 'exit 0' TERM INT QUIT HUP; echo up; while :; do sleep 0.1; done",
        ]);
        await waitForOutput(first, "up\n");
        first.kill(signal);
        expect(await first.exited).toBe(0);
        const late = run([...job, "true"]);
        await late.exited;
        expect(late.output).toContain("interrupted");
      },
    );

    it("records a job as failed if it cannot start", async () => {
      const [job, script] = [["--lock", "broken", "--try", "--period", "30d"], join(group.directory, "broken")];
      writeFileSync(script, "#!/no/such/interpreter\n", { mode: 0o755 });
      expect(await run([...job, script]).exited).toBe(126);
      expect(await run([...job, "--retry-failed", "sh", "-c", "exit 3"]).exited).toBe(3);
    });

    it("stops a program that exceeds --max-hold, and releases its lock", async () => {
      const singleton = run(["--lock", "slow", "--then", "exit", "--max-hold", "1s", "sleep", "1000"]);
      expect(await singleton.exited).toBe(143);
      expect(singleton.output).toContain("because the maximum hold time has elapsed");
      expect(await run(["--lock", "slow", "sh", "-c", "exit 4"]).exited).toBe(4);
    });

    it.each([[["--try"]], [["--then", "exit"]]])(
      "exits with 124 if --max-hold cuts off a clean exit with %j",
      async (mode) => {
        const program = ["sh", "-c", "trap 'exit 0' TERM; sleep 1000 & wait"];
        const singleton = run(["--lock", `cut off ${mode[0]}`, ...mode, "--max-hold", "2", ...program]);
        expect(await singleton.exited).toBe(124);
        expect(singleton.output).toContain("was stopped before it had finished");
      },
    );

    it("warns of options that have no effect, and still runs the program", async () => {
      const singleton = run(["--lock", "idle", "--stop-time", "0", "--probe-early", "sh", "-c", "exit 4"]);
      expect(await singleton.exited).toBe(4);
      expect(singleton.output.match(/(?<=warning: )--[\w-]+/gu)).toEqual(["--stop-time", "--probe-early"]);
    });

    it("does not start a program whose stop time is too long for the lease", async () => {
      const singleton = run(["--stop-time", "5s", "echo", "started"]);
      expect(await singleton.exited).toBe(125);
      expect(singleton.output).toContain("--stop-time 5s needs a lease of 25s or more");
      expect(singleton.output).toMatch(/it lasts [\d.]+m?s\. Reduce --stop-time, or increase TENURE_LEASE_DURATION/u);
      expect(singleton.output).not.toContain("started");
    });
  });

  it("prints its version, unless the option belongs to the program", async () => {
    const own = startTenureRun("", ["--version"]);
    expect(await own.exited).toBe(0);
    await waitForOutput(own, `tenure-run ${readNames().version}\n`);
    expect(await startTenureRun("", ["no-such-program", "--version"]).exited).toBe(127);
  });

  it("exits on a signal while it waits, without starting the program", async () => {
    const singleton = startTenureRun(`http://127.0.0.1:${await reserveDeadPort()}`, ["echo", "started"]);
    await waitForOutput(singleton, "waiting for the lock");
    singleton.kill("SIGTERM");
    expect(await singleton.exited).toBe(143);
    expect(singleton.output).not.toContain("started");
  });

  it.each([
    [["no-such-program"], 127, "not found"],
    [["/etc/passwd"], 126, "permission denied"],
    [["--then", "what", "true"], 125, '--then must be wait or exit, not "what"'],
    [["--stop-time", "-2s", "true"], 125, "--stop-time must not be negative, but is -2s"],
    [["--try", "true"], 125, "--try requires --lock NAME"],
    [["--lock", "x".repeat(129), "true"], 125, "a lock name must have 1 to 128 bytes, not 129"],
    [["--lock", "a\tb", "--stop-time", "1s", "true"], 125, "without control characters"],
    [["--lock", "a", "--try", "--due", "yesterday", "true"], 125, "expected an RFC 3339 time"],
    [["--lock", "a", "--try", "--period", "1mo", "true"], 125, "--period: months and years have no fixed length"],
    [["--lock", "a", "--retry-failed", "true"], 125, "--retry-failed requires --try"],
    [["--peroid", "1h", "true"], 125, "not defined: --peroid. See tenure-run --help"],
    [["--lock", "a", "--try", "--period", "-1h", "true"], 125, "the period must be at least 1ms"],
    [["--lock", "a", "--period", "1h", "true"], 125, "--due and --period require --try"],
    [["--lock", "", "true"], 125, "--lock is empty"],
    [["--max-hold", "-1s", "true"], 125, "--max-hold must not be negative"],
    [["--liveness-probe", '{"httpGet":{"port":"web"}}', "true"], 125, '--liveness-probe: no port is named "web"'],
    [["--named-port", "8080", "true"], 125, "expected NAME=PORT"],
    [["--lock", "a", "--relay", "8080", "true"], 125, "--relay works only with the default lock"],
    [[], 125, "TENURE_TOKEN"],
  ])("rejects %j before it requests the lock", async (args, status, message) => {
    const singleton = startTenureRun(`http://127.0.0.1:${await reserveDeadPort()}`, args);
    expect(await singleton.exited).toBe(status);
    expect(singleton.output).toContain(message);
  });
});
