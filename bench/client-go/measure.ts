/** The measurements that fill the cells of the table. */
import { setTimeout as delay } from "node:timers/promises";
import { cpuMs, residentMiB } from "../footprint.ts";
import { outcomeOf } from "./beats.ts";
import { nowMs, processesOf, requestCount, waitUntil, workingSetMiB } from "./cluster.ts";
import { type Election, type System, SYSTEMS } from "./election.ts";

export interface Cell {
  /** Orders the runs of a row. */
  readonly value: number;
  readonly text: string;
}

/** One cell for each system, or null where the row does not apply. */
export type Cells = readonly (Cell | null)[];
/** The lines that one run of a row prints, by the suffix that each adds to the row's name. */
export type Lines = Readonly<Record<string, Cells>>;
export type Rows = Readonly<Record<string, () => Promise<Lines>>>;

const IDLE_MS = 60_000;
const RECOVERY_TIMEOUT_MS = 420_000;

/** Waits for a leader, and describes the time without one since `startMs`. */
export async function measureGap(election: Election, startMs: number, timeoutMs = RECOVERY_TIMEOUT_MS): Promise<Cell> {
  await waitUntil(() => election.leader() !== null, timeoutMs);
  const endMs = nowMs();
  const { leaderlessMs, overlapMs, hasRecovered } = outcomeOf(election.beatsSince(startMs), endMs);
  const overlap = overlapMs > 0 ? `, two leaders for ${(overlapMs / 1_000).toFixed(1)} s` : "";
  return {
    value: leaderlessMs,
    text: `${hasRecovered ? "" : "over "}${(leaderlessMs / 1_000).toFixed(1)} s${overlap}`,
  };
}

export function measureGaps(elections: readonly Election[], startMs: number, timeoutMs?: number): Promise<Cells> {
  return Promise.all(elections.map((election) => measureGap(election, startMs, timeoutMs)));
}

/** A line in which only the columns from this system on have cells. */
export function cellsFrom(system: System, cells: Cells): Cells {
  return SYSTEMS.map((_, column) => cells[column - SYSTEMS.indexOf(system)] ?? null);
}

/** @param cells One for each system, and then one for tenure with witnesses. */
export function splitOffWitness(cells: Cells): Lines {
  return { "": cells.slice(0, SYSTEMS.length), "-witness": cellsFrom("tenure", cells.slice(SYSTEMS.length)) };
}

type Usage = Readonly<Record<"requests" | "workingSetMiB" | "residentMiB" | "millicores", number>>;

/** The API requests of the whole group, and the mean resource usage of a pod including its worker. */
async function usageOf(election: Election): Promise<Usage> {
  const pods = await election.pods();
  const processes = pods.flatMap((pod) => processesOf(pod));
  const perPod = (read: (id: number) => number): number =>
    processes.reduce((sum, id) => sum + read(id), 0) / pods.length;
  const [requestsBefore, cpuBeforeMs] = [await requestCount(election.name), perPod(cpuMs)];
  await delay(IDLE_MS);
  return {
    millicores: ((perPod(cpuMs) - cpuBeforeMs) / IDLE_MS) * 1_000,
    requests: (await requestCount(election.name)) - requestsBefore,
    workingSetMiB: pods.reduce((sum, pod) => sum + workingSetMiB(pod), 0) / pods.length,
    residentMiB: perPod(residentMiB),
  };
}

export async function measureIdle(elections: readonly Election[]): Promise<Lines> {
  const usages = await Promise.all(elections.map(usageOf));
  const line = (key: keyof Usage, unit: string): Cells =>
    usages.map(({ [key]: value }) => ({ value, text: `${value.toFixed(1)} ${unit}` }));
  return {
    ", API requests": line("requests", "per minute"),
    ", working set": line("workingSetMiB", "MiB"),
    ", resident memory": line("residentMiB", "MiB"),
    ", CPU": line("millicores", "millicores"),
  };
}
