/**
 * Disk and wall-clock faults. A sidecar whose disk fails must exit with status 1 and log the cause in its last line.
 *
 * strace injects system call failures into the running process. Full disks and power losses use a real file system.
 * Corrupted reads are tested in test/unit/adapters/storage.
 */
import { spawn } from "node:child_process";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { LogLine, Sidecar } from "../support/sidecar.ts";
import type { Pod } from "./pod.ts";
import { type Executors, type Injection, provokeWrites, type FaultContext } from "./executor.ts";
import { within } from "./wait.ts";
import { stepWallClock } from "./clock.ts";

/** Long enough for the group to elect a leader first on a busy machine. */
const TIMEOUT_MS = 15_000;
const ATTACH_MS = 5_000;
const HOUR_S = 3_600;

interface Tracer {
  /** The number of system calls that have been failed or delayed so far. */
  injected(): Promise<number>;
  detach(): Promise<void>;
}

/** Attaches strace to the running sidecar. The injection ends when strace detaches or the sidecar exits. */
async function trace({ testbed }: FaultContext, pod: Pod, injection: string): Promise<Tracer> {
  const sidecar = pod.running;
  const { pid } = sidecar.child;
  const file = join(testbed.directory, `strace-${pod.name}-${pod.starts}-${Date.now()}`);
  const options = ["-f", "-qq", "-e", "trace=fsync,fdatasync", "-e", `inject=fsync,fdatasync:${injection}`];
  const child = spawn("strace", [...options, "-o", file, "-p", String(pid)], {
    stdio: "ignore",
    detached: true,
    env: { ...process.env, ...testbed.mark },
  });
  const ended = new Promise<void>((resolve) => {
    child.once("error", () => resolve());
    child.once("exit", () => resolve());
  });
  const attached = await within(ATTACH_MS, async () => {
    // The first injected failure may end the sidecar before this poll sees that strace has attached.
    if (!sidecar.running) return true;
    const status = await readFile(`/proc/${pid}/status`, "utf8").catch(() => "");
    return /^TracerPid:\s+[1-9]/mu.test(status);
  });
  const detach = async (): Promise<void> => {
    child.kill("SIGTERM");
    await ended;
  };
  if (!attached) {
    await detach();
    throw new Error("strace could not attach");
  }
  return {
    injected: async () => [...(await readFile(file, "utf8").catch(() => "")).matchAll(/INJECTED|DELAYED/gu)].length,
    detach,
  };
}

/** Whether this is the fatal log line of a sidecar that exited with the given error. */
function isFatalLine(line: LogLine | undefined, code: string, pattern: RegExp): boolean {
  return line?.event === "fatal" && line["code"] === code && pattern.test(String(line["message"]));
}

/** Waits for the sidecar to exit, and checks its exit status and last log line. The caller has set `expectsExit`. */
async function awaitFatalExit(
  context: FaultContext,
  sidecar: Sidecar,
  code: string,
  pattern: RegExp,
): Promise<string | null> {
  const { testbed, pod } = context;
  const ended = await provokeWrites(testbed, TIMEOUT_MS, () => !sidecar.running);
  if (!ended) {
    pod.expectsExit = false;
    return null;
  }
  const exit = await sidecar.exited;
  const last = sidecar.log.at(-1);
  if (exit.code === 1 && isFatalLine(last, code, pattern)) return `exit status 1, ${code}`;
  testbed.violations.push(
    `${pod.name} exited without logging the cause: ${JSON.stringify(exit)} ${JSON.stringify(last)}`,
  );
  return null;
}

async function fsyncError(context: FaultContext): Promise<Injection> {
  const { pod, testbed } = context;
  const sidecar = pod.running;
  pod.expectsExit = true;
  const tracer = await trace(context, pod, "error=EIO").catch((error: unknown) => {
    pod.expectsExit = false;
    throw error;
  });
  const proof = await awaitFatalExit(context, sidecar, "storage_sync_failed", /EIO/u);
  const calls = await tracer.injected();
  if (proof === null && calls > 0) testbed.timeouts.push(`${pod.name} kept running after ${calls} failed syncs`);
  await tracer.detach();
  const heal = async (): Promise<string | null> => {
    if (pod.sidecar === null) await testbed.startPod(pod);
    return proof === null ? null : `${calls} syncs failed, ${proof}`;
  };
  return { impaired: [pod], heal };
}

async function slowSync(context: FaultContext): Promise<Injection> {
  const { testbed, pod, fault } = context;
  const delayMs = Math.round(100 + fault.detail * 900);
  const tracer = await trace(context, pod, `delay_exit=${delayMs}ms`);
  // Each new tenure causes a write on every member.
  void testbed.holder?.resign();
  const heal = async (): Promise<string | null> => {
    const calls = await tracer.injected();
    await tracer.detach();
    return calls === 0 ? null : `${calls} syncs took ${delayMs} ms longer`;
  };
  return { impaired: [pod], heal };
}

async function diskFull(context: FaultContext): Promise<Injection> {
  const { pod, testbed } = context;
  const { volume } = pod.options;
  if (!volume.isLoop) throw new Error("the pod has no dedicated file system");
  const sidecar = pod.running;
  volume.fill();
  pod.expectsExit = true;
  let proof: string | null = null;
  try {
    proof = await awaitFatalExit(context, sidecar, "storage_unreadable", /ENOSPC/u);
  } finally {
    volume.unfill();
  }
  const heal = async (): Promise<string | null> => {
    if (pod.sidecar === null) await testbed.startPod(pod);
    return proof;
  };
  return { impaired: [pod], heal };
}

async function losePower(context: FaultContext, pods: readonly Pod[]): Promise<Injection> {
  const { testbed } = context;
  const victims = pods.filter(({ options }) => options.volume.isLoop);
  if (victims.length === 0) throw new Error("no pod has a dedicated file system");
  for (const pod of victims) pod.expectsExit = true;
  await Promise.all(
    victims.map(async ({ options, sidecar }) => {
      await options.volume.powerOff();
      await sidecar?.crash();
    }),
  );
  const heal = async (): Promise<string | null> => {
    const lost = await Promise.all(victims.map(({ options }) => options.volume.powerOn()));
    await Promise.all(victims.map((pod) => testbed.startPod(pod)));
    const count = lost.filter(Boolean).length;
    return count < victims.length ? null : `${count} pods lost their unsynced data`;
  };
  return { targets: victims, impaired: victims, heal };
}

/** Steps the wall clock by more than a lease, a session or any other duration that might wrongly depend on it. */
async function stepWall(context: FaultContext): Promise<Injection> {
  const { testbed } = context;
  const pod = testbed.pods.find(({ options }) => options.clock.kind === "stepped");
  if (pod?.options.clock.kind !== "stepped") throw new Error("no pod has a steppable clock");
  const { file } = pod.options.clock;
  const seconds = context.fault.detail < 0.5 ? HOUR_S : -HOUR_S;
  const aheadS = async (): Promise<number> => {
    const { date } = await pod.agent.get(pod.running.ports.ops, "/healthz");
    return date === null ? 0 : (Date.parse(date) - Date.now()) / 1_000;
  };
  stepWallClock(file, seconds);
  const seen = await within(TIMEOUT_MS, async () => Math.abs((await aheadS().catch(() => 0)) - seconds) < 10);
  const heal = (): Promise<string | null> => {
    stepWallClock(file, 0);
    return Promise.resolve(seen ? `the wall clock was off by ${seconds} s` : null);
  };
  return { targets: [pod], heal };
}

export const DISK_FAULTS: Executors = {
  "fsync-error": fsyncError,
  "slow-sync": slowSync,
  "disk-full": diskFull,
  "power-loss": (context) => losePower(context, [context.pod]),
  "power-loss-all": (context) => losePower(context, context.all),
  "wall-step": stepWall,
};
