/**
 * Runs a sample campaign that injects every kind of fault at least once, and checks that the test bed itself detects
 * violations and cleans up.
 *
 * As root, with network namespaces, this takes about three minutes. Otherwise it runs the subset that works on
 * loopback.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { describe, expect, it, onTestFinished } from "vitest";
import { machineMs } from "../../demo/machine-clock.ts";
import { checkSafetyAtEnd } from "../support/safety.ts";
import { MAIN as BUNDLE } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { WAIT_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { expectNoViolation } from "../support/violation.ts";
import { FAULT_KINDS, type FaultKind } from "./kinds.ts";
import { processesOf } from "./cleanup.ts";
import { missingCapabilities, skipReason } from "./capabilities.ts";
import { podOf } from "./record.ts";
import { Runner } from "./runner.ts";
import { roundsForAll } from "./schedule.ts";
import { Testbed } from "./testbed.ts";
import { safetyOf } from "./verdict.ts";
import { within } from "./wait.ts";
import type { WorkloadStats } from "./workload-history.ts";
import { partitionNames } from "./workload-plan.ts";

const MAIN = join(import.meta.dirname, "main.ts");
const SEED = 7;
/** Enough rounds to inject every kind once, plus ten. */
const ROUNDS = roundsForAll({ seed: SEED, nodes: 3, leaseMs: 1_000, kinds: FAULT_KINDS }) + 10;

interface Records {
  readonly violations: { readonly safety: readonly string[]; readonly other: readonly string[] };
  readonly timeouts: readonly string[];
  readonly kinds: Readonly<Record<FaultKind, { readonly proven: number; readonly skipped: number }>>;
  readonly ledger: { readonly accepted: number; readonly refused: number };
  readonly workload: WorkloadStats;
}

interface Run {
  readonly status: number | null;
  readonly output: string;
  readonly records: Records;
}

function readRecords(directory: string): Records {
  return JSON.parse(readFileSync(join(directory, "records.json"), "utf8")) as Records;
}

/** A campaign that is killed, or that fails to start, writes no records. */
function violationsIn(directory: string): readonly string[] {
  return existsSync(join(directory, "records.json")) ? readRecords(directory).violations.safety : [];
}

/** Runs a campaign. Unless it is meant to be unsafe, its violations are checked even if the test times out. */
async function chaos(args: readonly string[], { isUnsafe = false } = {}): Promise<Run> {
  const temporary = await createTemporaryDirectory();
  onTestFinished(() => temporary.remove());
  const child = spawn(process.execPath, [MAIN, "--out", temporary.path, ...args], {
    env: { ...process.env, TMPDIR: temporary.path },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const closed = once(child, "close");
  checkSafetyAtEnd(async () => {
    // An interrupted campaign still writes its records.
    child.kill("SIGTERM");
    await closed;
    return isUnsafe ? [] : violationsIn(temporary.path);
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", (text) => (output += text));
  const [status] = (await closed) as [number | null];
  expect(readdirSync(temporary.path), output).toContain("records.json");
  const records = readRecords(temporary.path);
  expect(readFileSync(join(temporary.path, "timeline.svg"), "utf8")).toContain("</svg>");
  expect(testbedsIn(temporary.path)).toEqual([]);
  return { status, output, records };
}

/** Load can exceed a bound on liveness or on resources, so only safety is a Violation. */
function expectPassed({ status, output, records }: Run, expectedStatus = 0): void {
  expectNoViolation(records.violations.safety);
  expect([...records.violations.other, ...records.timeouts], output).toEqual([]);
  expect(status, output).toBe(expectedStatus);
}

function expectProgress(what: string, count: number, minimum: number, output: string): void {
  expect(count, `${what}\n${output}`).toBeGreaterThanOrEqual(minimum);
}

/**
 * Lists the test bed directories, each of which contains the name of its run. Every campaign gets its own TMPDIR,
 * because other test files create test beds concurrently.
 */
function testbedsIn(directory: string): readonly string[] {
  return readdirSync(directory).filter((name) => name.startsWith("tenure-chaos-tc"));
}

/** Lists the loop devices with the device and inode of their files, whose paths change when they are unmounted. */
function loops(containing = ""): readonly string[] {
  const args = ["--list", "--noheadings", "--raw", "--output", "NAME,BACK-MAJ:MIN,BACK-INO,BACK-FILE"];
  const rows = (spawnSync("losetup", args, { encoding: "utf8" }).stdout ?? "").split("\n");
  return rows.filter((row) => row !== "" && row.includes(containing)).map((row) => row.split(" ", 3).join(" "));
}

const missing = missingCapabilities("tcprobe", false);
const noNetwork = missing.get("namespaces") ?? null;

describe("a chaos campaign", () => {
  it(`finds no violation with every kind of fault (${ROUNDS} rounds)`, async () => {
    const loopback = noNetwork === null ? [] : ["--loopback"];
    const args = ["--seed", String(SEED), "--rounds", String(ROUNDS), "--minutes", "6", ...loopback];
    const run = await chaos(args);
    const { output, records } = run;
    expectPassed(run);
    expectProgress("accepted writes", records.ledger.accepted, 101, output);
    expectProgress("rejected stale writes", records.ledger.refused, 1, output);
    const { namedLocks, partitions } = records.workload;
    for (const [lock, { duringFaults }] of Object.entries({ ...namedLocks, ...partitions })) {
      expectProgress(`holds of ${lock} during faults`, duringFaults, 1, output);
    }
    for (const kind of FAULT_KINDS) {
      const { proven, skipped } = records.kinds[kind];
      if (skipReason(kind, missing) === null) expectProgress(`effective ${kind} faults`, proven, 1, output);
      else if (kind !== "clock-rate") expectProgress(`skipped ${kind} faults`, skipped, 1, output);
    }
  });

  it("skips and reports the faults that need network namespaces when it runs on loopback", async () => {
    const args = ["--loopback", "--seed", "1", "--fault", "kill,delay,cut", "--rounds", "4"];
    const run = await chaos(args);
    const { output, records } = run;
    expectPassed(run);
    expect(records.kinds.cut).toMatchObject({ proven: 0 });
    expect(records.kinds.cut.skipped).toBeGreaterThan(0);
    expect(output).toContain("skipped cut: disabled by --loopback");
    for (const kind of ["kill", "delay"] as const) {
      expectProgress(`effective ${kind} faults`, records.kinds[kind].proven, 1, output);
    }
  });
});

describe("the test bed", () => {
  it("detects a lease violation when a clock is far beyond the drift bound", async (context) => {
    const skipCause = noNetwork ?? missing.get("faketime") ?? null;
    context.skip(skipCause !== null, skipCause ?? "");
    const args = ["--slow", "0.4", "--seed", "3", "--fault", "cut,clock-rate", "--minutes", "3", "--no-named-locks"];
    const run = await chaos(args, { isUnsafe: true });
    const { status, output, records } = run;
    // A timeout can end the campaign before the fault that causes the violation.
    if (records.violations.safety.length === 0) expectPassed(run);
    expect(status, output).toBe(1);
    expect(records.violations.safety.join("\n")).toMatch(/two holders for \d+|longer than its lease/u);
    expect(output).toContain("replay: npm run verify -- chaos --seed 3");
  });

  it("detects two holders of a partition when a clock is far beyond the drift bound", async (context) => {
    const skipCause = missing.get("faketime") ?? null;
    context.skip(skipCause !== null, skipCause ?? "");
    const testbed = await Testbed.create({
      seed: 3,
      nodes: 3,
      leaseMs: 1_000,
      heartbeatMs: 100,
      kinds: ["clock-rate"],
      loopback: true,
      namedLocks: true,
      slowRate: 0.4,
      bundle: BUNDLE,
      print: () => undefined,
    });
    onTestFinished(() => testbed.close());
    checkSafetyAtEnd(() => testbed.violations);
    const slow = testbed.pods.find(({ rate }) => rate < 1);
    if (slow === undefined) throw new Error("no pod has a slow clock");
    const runner = new Runner(testbed, () => undefined);
    const violations = (): string => safetyOf(testbed, runner).join("\n");
    const overlap = /lock "orders\/\d+": two holders for \d+/u;
    const holdsPartition = (): boolean =>
      partitionNames(3)
        .flatMap((lock) => testbed.workload?.locks.get(lock)?.claims.all ?? [])
        .some(({ name, untilMs }) => podOf(name) === slow.name && untilMs > machineMs());
    // The application writes until its inflated deadline, unless it happens to release its partitions before then.
    for (let pauses = 0; pauses < 10 && !overlap.test(violations()); pauses += 1) {
      if (!(await within(WAIT_TIMEOUT_MS, holdsPartition)))
        throw new Error(`${slow.name} holds no partition\n${violations()}`);
      await slow.running.pause();
      await within(6_000, () => overlap.test(violations()));
      slow.running.resume();
    }
    expect(violations()).toMatch(overlap);
  });

  it.each(["SIGINT", "SIGKILL"] as const)("leaves nothing behind after %s", async (signal) => {
    const out = await createTemporaryDirectory();
    onTestFinished(() => out.remove());
    const args = ["--out", out.path, "--minutes", "5", "--seed", "2", "--fault", "kill,pause"];
    const child = spawn(process.execPath, [MAIN, ...args], {
      env: { ...process.env, TMPDIR: out.path },
      stdio: ["ignore", "pipe", "inherit"],
    });
    onTestFinished(() => void child.kill("SIGKILL"));
    checkSafetyAtEnd(() => violationsIn(out.path));
    for await (const line of createInterface({ input: child.stdout })) if (line.includes("round 1,")) break;
    const [directory = ""] = testbedsIn(out.path);
    const [, runName = ""] = /^tenure-chaos-(tc[a-z0-9]+)-/u.exec(directory) ?? [];
    expect(processesOf(runName).length).toBeGreaterThan(6);
    const loopDevices = loops(directory);
    expect(loopDevices).toHaveLength(missing.has("loop") ? 0 : 3);
    const ended = once(child, "exit");
    child.kill(signal);
    await ended;
    // After SIGKILL, the cleanup process needs some time to finish.
    await waitFor(() => expect(testbedsIn(out.path)).toEqual([]));
    expect(processesOf(runName)).toEqual([]);
    expect(readFileSync("/proc/self/mounts", "utf8")).not.toContain(directory);
    expect(spawnSync("ip", ["netns", "list"], { encoding: "utf8" }).stdout ?? "").not.toContain(runName);
    expect(loops().filter((device) => loopDevices.includes(device))).toEqual([]);
    if (signal === "SIGINT") expectPassed({ status: child.exitCode, output: "", records: readRecords(out.path) }, 130);
  });
});
