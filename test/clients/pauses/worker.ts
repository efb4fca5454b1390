/** The TypeScript worker of the pause sweep. trial.ts describes its commands and events. */
import { writeSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { type Hold, run, tryRun, withLock } from "../../../clients/typescript/src/index.ts";
import type { HoldCommand, PauseCommand } from "./trial.ts";

const ITEM_MS = 100;
const SYNCHRONOUS_ITEM_MS = 10;

const pending = new Map<string, PauseCommand>();
let resumeMs = Infinity;
let synchronousUntilMs = 0;

const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;
const block = (ms: number): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

function emit(lock: string, seen: string, value: number | string = 0): void {
  writeSync(1, `${JSON.stringify({ seen, lock, value })}\n`);
}

async function pause({ lock, cause, offsetMs }: PauseCommand, hold: Hold): Promise<void> {
  pending.delete(lock);
  // The public API does not expose the deadline, which is needed only to aim the pause.
  const deadlineMs = await hold.step((step) => Number(Reflect.get(step, "deadlineMs")));
  if (Number.isNaN(deadlineMs)) throw new Error("a step has no deadlineMs");
  resumeMs = nowMs() + deadlineMs - performance.now() + offsetMs;
  emit(lock, "pausing", resumeMs);
  if (cause === "a loop that never yields") synchronousUntilMs = resumeMs;
  else if (cause === "a blocked event loop") block(resumeMs - nowMs());
  else while (nowMs() < resumeMs) await delay(resumeMs - nowMs());
}

async function isHeld(check: string, hold: Hold): Promise<boolean> {
  if (check === "lost") return !hold.lost.aborted;
  if (check === "wait") return !(await hold.wait(0));
  return hold.step(() => true).catch(() => false);
}

async function processItems({ lock, check, workMs }: HoldCommand, hold: Hold): Promise<void> {
  let heldMs = 0;
  try {
    for (;;) {
      const beganMs = nowMs();
      if (check !== "none") {
        if (!(await isHeld(check, hold))) return;
        heldMs = beganMs;
      }
      if (beganMs >= resumeMs + workMs) return emit(lock, "finished");
      const command = pending.get(lock);
      if (command !== undefined) await pause(command, hold);
      else if (nowMs() < synchronousUntilMs) block(SYNCHRONOUS_ITEM_MS);
      else await delay(ITEM_MS);
    }
  } finally {
    emit(lock, "stopped", heldMs);
  }
}

function start(command: HoldCommand): Promise<unknown> {
  const { lock, call } = command;
  let starts = 0;
  const work = async (hold: Hold): Promise<void> => {
    emit(lock, "started", hold.token);
    starts += 1;
    if (starts === 1) await processItems(command, hold);
  };
  const onOverrun = (): void => emit(lock, "overrun");
  if (call === "mutex") return withLock(lock, work);
  if (call === "job") return tryRun(lock, work, { onOverrun });
  return run(work, { lock: call === "leader" ? undefined : lock, onOverrun });
}

for await (const line of createInterface({ input: process.stdin })) {
  const command = JSON.parse(line) as HoldCommand | PauseCommand;
  if ("cause" in command) pending.set(command.lock, command);
  else {
    resumeMs = Infinity;
    synchronousUntilMs = 0;
    start(command).then(
      () => emit(command.lock, "returned", "ok"),
      (error: unknown) => emit(command.lock, "returned", String(error)),
    );
  }
}
process.exit();
