/**
 * The verdict: was there ever more than one holder, and did tokens only rise? It compares the times in which workers
 * *might* have written, so an overlap is a fault even if no two writes collided.
 */
import { violationsOf } from "../test/chaos/oracle.ts";
import type { Tenure } from "./evidence.ts";

/** What is wrong with these tenures; empty when nothing is. */
export function faultsOf(tenures: readonly Tenure[]): readonly string[] {
  const hasWritten = tenures.some(({ writes }) => writes > 0);
  return [
    ...(hasWritten ? [] : ["nobody ever wrote: nothing was shown"]),
    ...violationsOf(tenures.map(({ worker, ...claim }) => ({ name: worker, ...claim }))),
    ...tenures.flatMap(faultsOfEach),
  ];
}

function faultsOfEach({ worker, token, overdue, wronged, fell }: Tenure): readonly string[] {
  const counts = [
    [overdue, "write(s) decided after the deadline or after the stop"],
    [wronged, "write(s) refused as stale although the lease still ran"],
    [fell, "write(s) accepted with a token lower than one accepted before"],
  ] as const;
  return counts.flatMap(([count, what]) => (count > 0 ? [`${worker} with token ${token}: ${count} ${what}`] : []));
}
