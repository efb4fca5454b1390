/** Runs tenure-run --schedule. A fake sidecar supplies the plans, so only the last test waits for a real due time. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { FakeSidecar, type ReleaseRecord } from "../clients/fake-sidecar.ts";
import { LocalGroup } from "../support/local-group.ts";
import type { Singleton } from "../support/singletons.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { HANG_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { NEEDS, startTenureRun, urlOf, waitForOutput } from "./support/tenure-run.ts";

const DUE = 1_767_225_600;
const SCHEDULE = ["--lock", "report", "--schedule", "30 2 * * *"];
/** The program runs until the test writes its exit status to a file. It exits with 0 on a stop signal. */
const AWAIT_STATUS = `trap "echo signalled; exit 0" TERM INT; echo up
  until [ -s "$FILE" ]; do sleep 0.05; done; exit $(cat "$FILE")`;
/** The tests may run in a terminal, whose signals tenure-run treats differently. */
const WITHOUT_TERMINAL = [
  "python3",
  "-c",
  `import fcntl, os, sys, termios
try: fcntl.ioctl(os.open("/dev/tty", os.O_RDWR), termios.TIOCNOTTY)
except OSError: pass
os.execv(sys.argv[1], sys.argv[1:])`,
];
/** As in a script's background job, the process has a terminal, but not as its standard input. */
const IN_BACKGROUND = [
  "python3",
  "-c",
  `import fcntl, os, sys, termios
if os.getsid(0) != os.getpid(): os.setsid()
master, terminal = os.openpty()
for descriptor in master, terminal: os.set_inheritable(descriptor, True)
fcntl.ioctl(terminal, termios.TIOCSCTTY, 0)
os.execv(sys.argv[1], sys.argv[1:])`,
];

interface Fixture {
  readonly sidecar: FakeSidecar;
  readonly releases: readonly ReleaseRecord[];
  /** A path that the program has in FILE. */
  readonly file: string;
  readonly start: (script: string, options?: readonly string[], within?: readonly string[]) => Singleton;
  readonly plan: (due: number, attemptsLeft?: number) => void;
  readonly expectOutcomes: (...outcomes: readonly string[]) => Promise<void>;
}

async function setUp(): Promise<Fixture> {
  const releases: ReleaseRecord[] = [];
  const sidecar = await FakeSidecar.start((release) => releases.push(release));
  const directory = await createTemporaryDirectory();
  onTestFinished(async () => {
    await Promise.all([sidecar.close(), directory.remove()]);
    expect(sidecar.violations).toEqual([]);
  });
  sidecar.play("grants all", 7);
  sidecar.lock = "report";

  const file = join(directory.path, "file");
  return {
    sidecar,
    releases,
    file,
    start: (script, options = [], within = []) =>
      startTenureRun(sidecar.url, [...SCHEDULE, ...options, "--", "sh", "-c", script], { FILE: file }, within),
    plan: (due, attemptsLeft = 0) => void (sidecar.schedule().plan = { run: { dueAt: due * 1_000, attemptsLeft } }),
    expectOutcomes: (...outcomes) => waitFor(() => expect(releases.map(({ outcome }) => outcome)).toEqual(outcomes)),
  };
}

describe.skipIf(NEEDS !== "")(`tenure-run --schedule${NEEDS}`, { timeout: HANG_TIMEOUT_MS }, () => {
  it("passes each run its due time and attempt, and exits with 0 between runs", async () => {
    const { sidecar, start, plan, expectOutcomes } = await setUp();
    const options = ["--attempts", "2", "--time-zone", "Europe/Berlin", "--max-delay", "10m"];
    const run = start(`echo "run $TENURE_DUE $TENURE_ATTEMPT"; [ $TENURE_ATTEMPT = 2 ]`, options);
    plan(DUE, 1);
    await expectOutcomes("failed");
    plan(DUE, 0);
    await expectOutcomes("failed", "succeeded");
    plan(DUE + 60, 1);
    await expectOutcomes("failed", "succeeded", "failed");

    run.kill("SIGTERM");
    expect(await run.exited).toBe(0);
    expect(run.output.match(/^run .*/gmu)).toEqual([`run ${DUE} 1`, `run ${DUE} 2`, `run ${DUE + 60} 1`]);
    expect(run.output).toContain('attempt 1 of 2 of job "report" has ended with status 1 (failed)');
    const query = Object.fromEntries(sidecar.schedule().continuation ?? []);
    expect(query).toMatchObject({ cron: "30 2 * * *", timeZone: "Europe/Berlin", attempts: "2", maxDelayMs: "600000" });
  });

  it.each([
    { status: 0, outcome: "succeeded" },
    { status: 3, outcome: "failed" },
  ])("lets a run finish after SIGTERM, and exits with its status $status", async ({ status, outcome }) => {
    const { file, start, plan, expectOutcomes } = await setUp();
    const run = start(AWAIT_STATUS);
    plan(DUE);
    await waitForOutput(run, "up\n");
    run.kill("SIGTERM");
    await waitForOutput(run, "has finished its run");

    plan(DUE + 60);
    writeFileSync(file, String(status));
    expect(await run.exited).toBe(status);
    await expectOutcomes(outcome);
    expect(run.output).not.toContain("signalled");
  });

  it.each(["SIGQUIT", "SIGWINCH"] as const)(
    "lets a run finish after %s, which an image may stop with",
    async (signal) => {
      const { file, start, plan, expectOutcomes } = await setUp();
      const run = start(`trap "echo signalled" QUIT WINCH; ${AWAIT_STATUS}`, [], WITHOUT_TERMINAL);
      plan(DUE);
      await waitForOutput(run, "up\n");
      run.kill(signal);
      await waitForOutput(run, "has finished its run");

      writeFileSync(file, "0");
      expect(await run.exited).toBe(0);
      await expectOutcomes("succeeded");
      expect(run.output).not.toContain("signalled");
    },
  );

  it.each([
    { signal: "SIGUSR1", options: [] },
    { signal: "SIGWINCH", options: ["--stop-signal", "SIGTERM"] },
  ] as const)("forwards $signal with the options $options, and continues", async ({ signal, options }) => {
    const { file, start, plan, expectOutcomes } = await setUp();
    const run = start(`trap "echo forwarded" USR1 WINCH; ${AWAIT_STATUS}`, options, WITHOUT_TERMINAL);
    plan(DUE);
    await waitForOutput(run, "up\n");
    run.kill(signal);
    await waitForOutput(run, "forwarded\n");

    writeFileSync(file, "0");
    await expectOutcomes("succeeded");
    plan(DUE + 60);
    await expectOutcomes("succeeded", "succeeded");
  });

  it("continues in a background job when its terminal is resized, during a run and between runs", async () => {
    const { file, start, plan, expectOutcomes } = await setUp();
    const run = start(`trap "echo forwarded" WINCH; ${AWAIT_STATUS}`, [], IN_BACKGROUND);
    plan(DUE);
    await waitForOutput(run, "up\n");
    run.kill("SIGWINCH");
    await waitFor(() => expect(run.output).toMatch(/forwarded|has finished its run/u));
    expect(run.output).toContain("forwarded");

    writeFileSync(file, "0");
    await expectOutcomes("succeeded");
    run.kill("SIGWINCH");
    plan(DUE + 60);
    await expectOutcomes("succeeded", "succeeded");
    expect(run.output).not.toContain("warning");
  });

  it("withdraws a request that SIGTERM overtakes, so that another pod runs the occurrence", async () => {
    const { sidecar, releases, start, plan } = await setUp();
    sidecar.play("withholds grants");
    const run = start("echo started");
    plan(DUE);
    await waitFor(() => expect(sidecar.hasWithheldGrant).toBe(true));

    run.kill("SIGTERM");
    expect(await run.exited).toBe(0);
    await waitFor(() => expect(releases).toMatchObject([{ keepMs: 0, outcome: null }]));
    expect(run.output).not.toContain("started");
  });

  it("interrupts a run on SIGINT, and does not report a success", async () => {
    const { start, plan, expectOutcomes } = await setUp();
    const run = start(AWAIT_STATUS);
    plan(DUE);
    await waitForOutput(run, "up\n");
    run.kill("SIGINT");
    expect(await run.exited).toBe(124);
    await expectOutcomes("interrupted");
  });

  it("continues after a run has lost its lock", async () => {
    const { sidecar, file, start, plan, expectOutcomes } = await setUp();
    const run = start(AWAIT_STATUS);
    plan(DUE);
    await waitForOutput(run, "up\n");
    sidecar.play("drains");
    await expectOutcomes("interrupted");

    writeFileSync(file, "0");
    plan(DUE + 60);
    await expectOutcomes("interrupted", "succeeded");
    expect(run.output).not.toContain("exiting");
  });

  it("continues after a run has failed its liveness probe", async () => {
    const { start, plan, expectOutcomes } = await setUp();
    const probe = { exec: { command: ["false"] }, periodSeconds: 1, failureThreshold: 1 };
    start(`[ $TENURE_DUE != ${DUE} ] || exec sleep 600`, ["--liveness-probe", JSON.stringify(probe)]);
    plan(DUE);
    await expectOutcomes("failed");
    plan(DUE + 60);
    await expectOutcomes("failed", "succeeded");
  });

  it("gives each run the whole file that is its standard input", async () => {
    const { file, start, plan, expectOutcomes } = await setUp();
    writeFileSync(file, "input\n");
    start("grep -q input", [], ["sh", "-c", 'exec "$@" <"$FILE"', "sh"]);
    plan(DUE);
    await expectOutcomes("succeeded");
    plan(DUE + 60);
    await expectOutcomes("succeeded", "succeeded");
  });

  it("fails instead of giving the next run an exhausted pipe", async () => {
    const { start, plan, expectOutcomes } = await setUp();
    const run = start("cat", [], ["sh", "-c", 'echo input | "$@"', "sh"]);
    plan(DUE);
    expect(await run.exited).toBe(125);
    await expectOutcomes("succeeded");
    expect(run.output).toContain("Move the pipe into the job's script");
  });

  it("fails at once without its program, also with --attempts", async () => {
    const { sidecar } = await setUp();
    expect(await startTenureRun(sidecar.url, [...SCHEDULE, "--attempts=3", "--", "/missing"]).exited).toBe(127);
  });

  it("fails before the first due time if its stop time is too long", async () => {
    const { start } = await setUp();
    const run = start("true", ["--stop-time", "1s"]);
    expect(await run.exited).toBe(125);
    expect(run.output).toContain("--stop-time");
  });

  it("logs that the sidecar has reached its limit on schedules, and keeps waiting", async () => {
    const { sidecar, start, plan, expectOutcomes } = await setUp();
    sidecar.reject("too_many_jobs", true);
    const run = start("true");
    plan(DUE);
    await waitForOutput(run, "the limit of 8192 schedules is reached");
    await expectOutcomes("succeeded");
    expect(run.output).not.toContain("unreachable");
  });

  it("fails at an address without the lock API", async () => {
    const { sidecar, start } = await setUp();
    sidecar.play("lacks the lock API");
    const run = start("true");
    expect(await run.exited).toBe(125);
    expect(run.output).toContain("needs the lock API of tenure. Check TENURE_URL");
  });

  it("runs each of two jobs once at its due time, with two processes for each", { timeout: 180_000 }, async () => {
    const group = await LocalGroup.start({ size: 1 });
    onTestFinished(() => group.stop());
    const start = (name: string, cron = "* * * * *"): Singleton => {
      const program = ["sh", "-c", `echo "run ${name} $TENURE_DUE $(date +%s)"`];
      return startTenureRun(urlOf(group.member("app-0")), ["--lock", name, "--schedule", cron, "--", ...program]);
    };
    const processes = ["a", "a", "b", "b"].map((name) => start(name));
    const output = (): string => processes.map((each) => each.output).join("");

    const invalid = start("c", "0 30 2 * * *");
    expect(await invalid.exited).toBe(125);
    expect(invalid.output).toContain("schedule_invalid");

    const haveRun = (): boolean => ["a", "b"].every((name) => output().includes(`"${name}" has ended with status 0`));
    await expect.poll(haveRun, { timeout: 150_000 }).toBe(true);
    for (const each of processes) each.kill("SIGTERM");
    expect(await Promise.all(processes.map(({ exited }) => exited))).toEqual([0, 0, 0, 0]);

    const runs = [...output().matchAll(/^run (?<occurrence>\w (?<due>\d+)) (?<start>\d+)$/gmu)].map(
      ({ groups }) => groups ?? {},
    );
    assertSafety(() => expect(new Set(runs.map(({ occurrence }) => occurrence)).size).toBe(runs.length));
    expect(runs.filter(({ due, start: at }) => Number(due) % 60 !== 0 || Number(at) < Number(due))).toEqual([]);
  });
});

describe.skipIf(NEEDS !== "")(`tenure-run --try${NEEDS}`, { timeout: HANG_TIMEOUT_MS }, () => {
  it.each([{ options: [] }, { options: ["--attempts=3", `--due=${DUE}`] }])(
    "fails with the reason if an operator has paused the job, with the options $options",
    async ({ options }) => {
      const { sidecar } = await setUp();
      sidecar.reject("job_paused", false);
      const run = startTenureRun(sidecar.url, ["--lock", "report", "--try", ...options, "--", "echo", "started"]);
      expect(await run.exited).toBe(125);
      expect(run.output).toContain("the job is paused");
      expect(run.output).not.toContain("started\n");
    },
  );
});
