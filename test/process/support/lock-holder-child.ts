/** An application that holds named locks and shares through the TypeScript client. lock-holder.ts controls it. */
import { type Hold, LockLostError, run, withLock } from "../../../clients/typescript/src/index.ts";
import type { HolderCommand, HolderEvent } from "./lock-holder.ts";

/** How often the holder of a partition checks whether the partition should move. */
const WANTED_POLL_MS = 500;
const NS_PER_MS = 1_000_000;

const stopping = new AbortController();
const releases = new Map<string, () => void>();
const calls: Promise<unknown>[] = [];
const unsent: HolderEvent[] = [];

/** Events are sent in batches, so that reporting a burst takes little time from the client. */
function report(kind: HolderEvent["kind"], hold: Hold): void {
  const { name = "", token } = hold;
  // The clock is read first, so that a pause cannot move the instant beyond the deadline that `lost` checks.
  const atMs = Number(process.hrtime.bigint()) / NS_PER_MS;
  const heldAtMs = kind === "acquired" && !hold.lost.aborted ? atMs : null;
  if (unsent.push({ kind, name, token, heldAtMs }) === 1) setImmediate(() => process.send?.(unsent.splice(0)));
}

async function holdLock(hold: Hold): Promise<void> {
  report("acquired", hold);
  const released = new Promise<false>((resolve) => releases.set(hold.name ?? "", () => resolve(false)));
  const isLost = await Promise.race([hold.wait(), released]);
  report(isLost ? "lost" : "released", hold);
}

async function holdPartition(hold: Hold): Promise<void> {
  report("acquired", hold);
  let isLost = false;
  while (!isLost && !hold.wanted) isLost = await hold.wait(WANTED_POLL_MS);
  report(isLost && !stopping.signal.aborted ? "lost" : "released", hold);
}

/** A loss has already been reported. Any other error ends the process. */
function ignoreLoss(error: unknown): void {
  if (!(error instanceof LockLostError)) throw error;
}

process.on("message", (command: HolderCommand) => {
  if (command.do === "acquire") {
    calls.push(...command.names.map((name) => withLock(name, holdLock).catch(ignoreLoss)));
  } else if (command.do === "share") {
    calls.push(run(holdPartition, { share: command.set, of: command.of, signal: stopping.signal }));
  } else {
    releases.get(command.name)?.();
  }
});

process.once("SIGTERM", () => {
  stopping.abort();
  for (const release of releases.values()) release();
  void Promise.all(calls).then(() => process.send?.(unsent.splice(0), () => process.exit(0)));
});
process.on("disconnect", () => process.exit(1));
