/** The scenario driver for the TypeScript client. See clients/scenarios/README.md. */
import { EventEmitter, once } from "node:events";
import { createInterface } from "node:readline";
import { setImmediate } from "node:timers/promises";
import {
  elect,
  type Election,
  type Hold,
  type LeaderHold,
  type LeaderWatch,
  LockLostError,
  LockTimeoutError,
  LockUnknownError,
  run,
  schedule,
  setPriority,
  type TryOptions,
  tryRun,
  watchLeader,
  withLock,
} from "../../../clients/typescript/src/index.ts";
import { FakeSidecar } from "../../../clients/typescript/src/testing.ts";

interface Command {
  readonly program: string;
  readonly lock?: string;
  readonly share?: string;
  readonly call?: string;
  readonly atLeastMs?: number;
  readonly tellsOverrun?: boolean;
  readonly blocks?: boolean;
  readonly throws?: boolean;
  readonly token?: number;
  readonly keepMs?: number;
  readonly stopMs?: number;
  readonly timeoutMs?: number;
  readonly maxHoldMs?: number;
  readonly permits?: number;
  readonly dueAt?: number;
  readonly periodMs?: number;
  readonly retryFailed?: boolean;
  readonly cron?: string;
  readonly timeZone?: string;
  readonly attempts?: number;
  readonly maxDelayMs?: number;
  readonly continuous?: boolean;
  readonly priority?: number;
  readonly name?: string;
  readonly address?: string;
  readonly isSelf?: boolean;
}

const PARTITIONS = 64;
const BODY_ERROR = new Error("rejected by the store");

const input = createInterface({ input: process.stdin });
/** The commands that no function has consumed yet. */
const inbox: Command[] = [];
const arrivals = new EventEmitter().setMaxListeners(0);
/** The active mutex calls, by label. */
const calls = new Map<string, AbortController>();
const fake = process.env["DRIVER_FAKE"] === "1" ? FakeSidecar.install() : undefined;
/** The holds of the election, by token. */
const terms = new Map<number | undefined, LeaderHold>();
let activeSchedules = 0;
let election: Election | undefined;
let watch: LeaderWatch | undefined;

function report(seen: string, fields: object = {}): void {
  process.stdout.write(`${JSON.stringify({ seen, ...fields })}\n`);
}

async function receive(matches: (command: Command) => boolean, signal?: AbortSignal): Promise<Command> {
  for (;;) {
    const index = inbox.findIndex(matches);
    const [command] = index < 0 ? [] : inbox.splice(index, 1);
    if (command !== undefined) return command;
    await once(arrivals, "command", { signal });
  }
}

function receiveForLock(lock: string | undefined, signal?: AbortSignal): Promise<Command> {
  return receive((command) => command.call === undefined && command.lock === lock, signal);
}

/** Reports `lost` while `body` runs. The client also aborts the signal after a function has returned. */
async function reportingLoss(hold: Hold, fields: object, body: () => Promise<void>): Promise<void> {
  const reportLoss = (): void => report("lost", fields);
  const { lost } = hold;
  // A short maximum hold time can elapse before this line, and a signal that is already aborted emits no event.
  // Reading `aborted` would be a check, which fails a mutex.
  if (lost.reason !== undefined) reportLoss();
  else lost.addEventListener("abort", reportLoss);
  try {
    await body();
  } finally {
    lost.removeEventListener("abort", reportLoss);
  }
}

/** The function of `runs` and `tries`. */
async function work(hold: Hold): Promise<void> {
  const lock = hold.name;
  report("held", { token: hold.token, lock });
  const watcher = setInterval(() => {
    if (!hold.wanted) return;
    report("wanted", { lock });
    clearInterval(watcher);
  }, 20);
  try {
    await reportingLoss(hold, { lock }, () => executeCommands(hold));
  } finally {
    clearInterval(watcher);
  }
}

async function executeCommands(hold: Hold): Promise<void> {
  for (;;) {
    const { program, atLeastMs } = await receiveForLock(hold.name);
    // As in the other drivers, the function has made a check when it returns.
    if (program === "returns") return void hold.lost.aborted;
    if (program === "fails") throw BODY_ERROR;
    if (program === "measures") await measure(hold);
    else if (program === "reports a failure") (hold as LeaderHold).fail(new Error("the consumer has died"));
    else {
      const stepped = hold.step(({ token, signal }) => step(hold.name, token, signal), { atLeastMs });
      await stepped.catch(() => report("no step"));
    }
  }
}

/** Lasts until the next command or the step's timeout. */
async function step(lock: string | undefined, token: number, signal: AbortSignal): Promise<void> {
  report("step", { token, lock });
  await receiveForLock(lock, signal).then(
    () => report("step ended", { lock }),
    () => report("time is up"),
  );
}

async function measure(hold: Hold): Promise<void> {
  const looksNs: number[] = [];
  const stepsNs: number[] = [];
  for (let batch = 0; batch < 1_000; batch += 1) {
    await setImmediate(); // lets the client process renewals
    const startMs = performance.now();
    for (let check = 0; check < 100 && !hold.lost.aborted; check += 1);
    const checkedMs = performance.now();
    for (let count = 0; count < 100; count += 1) await hold.step(() => {});
    looksNs.push((checkedMs - startMs) * 1e4);
    stepsNs.push((performance.now() - checkedMs) * 1e4);
  }
  report("costs", { looksNs, stepsNs });
}

/** Prints the error's message, and returns the event that corresponds to it. */
function classify(error: unknown): string {
  if (error === BODY_ERROR) return "failed";
  const { name, code, message } = error as NodeJS.ErrnoException;
  console.error(message);
  if (error instanceof LockUnknownError) return "unknown";
  if (error instanceof LockTimeoutError) return "timed out";
  if (error instanceof LockLostError) return "lock lost";
  if (name === "AbortError") return "cancelled";
  if (code === "invalid_argument") return "invalid";
  return message.includes("already active") ? "refused" : "failed";
}

function jobOptions({ keepMs, stopMs, maxHoldMs, dueAt, periodMs, retryFailed }: Command): TryOptions {
  return { keepMs, stopMs, maxHoldMs, due: dueAt, periodMs, retryFailed };
}

async function runOrTry(command: Command): Promise<void> {
  const { program, lock, share, tellsOverrun = false, stopMs, maxHoldMs } = command;
  const options = { stopMs, maxHoldMs, onOverrun: tellsOverrun ? () => report("overrun") : undefined };
  try {
    if (program === "tries") {
      report((await tryRun(lock ?? "", work, { ...options, ...jobOptions(command) })) ? "ran" : "skipped");
    } else {
      const of = share === undefined ? undefined : PARTITIONS;
      await run(work, { ...options, lock, share, of, continuous: command.continuous });
      report("ended");
    }
  } catch (error) {
    const event = classify(error);
    report(event);
    if (event === "refused") return;
  }
  input.close();
}

/** The function of `locks`, `schedules` and `keeps a schedule`. */
function bodyOf(call: string): (hold: Hold, due?: Date) => Promise<void> {
  return (hold, due) => {
    report("held", { call, token: hold.token, lock: hold.name, dueAt: due?.getTime() });
    return reportingLoss(hold, { call }, async () => {
      for (;;) {
        const { program } = await receive((command) => command.call === call);
        if (program === "fails") throw BODY_ERROR;
        if (program !== "checks the lock") return;
        report(hold.lost.aborted ? "not holding" : "holding", { call });
      }
    });
  };
}

async function keepSchedule({
  lock = "",
  call = "a",
  cron = "",
  timeZone,
  attempts,
  maxDelayMs,
  stopMs,
}: Command): Promise<void> {
  activeSchedules += 1;
  const ended = schedule(lock, cron, bodyOf(call), { timeZone, attempts, maxDelayMs, stopMs });
  report(await ended.then(() => "ended", classify), { call });
  activeSchedules -= 1;
  if (activeSchedules === 0) input.close();
}

async function scheduleJob(command: Command): Promise<void> {
  const { lock = "", call = "a" } = command;
  const ran = tryRun(lock, bodyOf(call), jobOptions(command));
  report(await ran.then((hasRun) => (hasRun ? "ran" : "skipped"), classify), { call });
}

async function callMutex({ lock = "", call = "a", timeoutMs, permits, maxHoldMs, stopMs }: Command): Promise<void> {
  const cancellation = new AbortController();
  calls.set(call, cancellation);
  const options = { timeoutMs, permits, maxHoldMs, stopMs, signal: cancellation.signal };
  const event = await withLock(lock, bodyOf(call), options).then(() => "returned", classify);
  calls.delete(call);
  report(event, { call });
}

function startElection({ lock, maxHoldMs, stopMs, blocks = false, throws = false }: Command): void {
  const onElected = (hold: LeaderHold): void => {
    terms.set(hold.token, hold);
    report("elected", { token: hold.token });
    if (throws) throw new Error("the callback fails");
  };
  const onRevoked = async (): Promise<void> => {
    report("revoked");
    if (blocks) await receive(({ program }) => program === "continues");
  };
  try {
    election = elect({ lock, maxHoldMs, stopMs, onElected, onRevoked });
  } catch (error) {
    report(classify(error));
  }
}

function dispatch(command: Command): void {
  switch (command.program) {
    case "runs":
    case "tries":
      return void runOrTry(command);
    case "locks":
      return void callMutex(command);
    case "schedules":
      return void scheduleJob(command);
    case "keeps a schedule":
      return void keepSchedule(command);
    case "runs the schedule":
      return void fake?.runSchedule(command.lock ?? "", command.dueAt).then(() => report("occurrence ended"));
    case "denies":
      return fake?.deny(command.lock);
    case "grants":
      return fake?.grant(command.lock);
    case "revokes":
      return fake?.revoke(command.lock);
    case "drains":
      return fake?.drain(command.lock);
    case "watches":
      watch = watchLeader({
        onChange: (leader) => report(leader === null ? "no leader" : "leader", { ...watch?.leader }),
      });
      return;
    case "stops watching":
      watch?.close();
      return report("closed");
    case "sets the leader": {
      const { name, address = null, isSelf = false } = command;
      return fake?.setLeader(name === undefined ? null : { name, address, isSelf });
    }
    case "sets the priority":
      return void setPriority(command.priority ?? 0)
        .then(() => "returned", classify)
        .then(report);
    case "reads the priority":
      return report("priority", { priority: fake?.priority });
    case "cancels":
      return calls.get(command.call ?? "a")?.abort();
    case "elects":
      return startElection(command);
    case "ends the term":
      return terms.get(command.token)?.fail(new Error("the consumer has died"));
    case "checks":
      return report(election?.isLeader === true ? "leading" : "not leading");
    case "closes":
      return void election?.close().then(() => report("closed"));
    default:
      inbox.push(calls.has("a") ? { call: "a", ...command } : command);
      arrivals.emit("command");
  }
}

input.on("line", (line) => dispatch(JSON.parse(line) as Command));
