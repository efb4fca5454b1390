/**
 * The demo's safety check: at most one holder at a time, and increasing fencing tokens. The check compares the
 * intervals in which workers were allowed to write, so an overlap is a violation even if no two writes collided.
 */
import { violationsOf } from "../test/support/oracle.ts";
import type { Tenure } from "./history.ts";

/** Returns one message for each violation in the history. */
export function findViolations(tenures: readonly Tenure[]): readonly string[] {
  const hasWritten = tenures.some(({ writes }) => writes > 0);
  return [
    ...(hasWritten ? [] : ["no write was accepted, so the run verified nothing"]),
    ...violationsOf(tenures.map(({ worker, ...claim }) => ({ name: worker, ...claim }))),
    ...tenures.flatMap(violationsOfTenure),
  ];
}

function violationsOfTenure({
  worker,
  token,
  lateWrites,
  wrongRejections,
  wrongAcceptances,
}: Tenure): readonly string[] {
  const counts = [
    [lateWrites, "write(s) started after the deadline or after the worker stopped"],
    [wrongRejections, "write(s) rejected as stale while the lease was still valid"],
    [wrongAcceptances, "write(s) accepted with a lower token than an earlier write"],
  ] as const;
  return counts.flatMap(([count, description]) =>
    count > 0 ? [`${worker} with token ${token}: ${count} ${description}`] : [],
  );
}
