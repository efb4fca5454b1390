/**
 * The safety checks of a chaos run. Besides the rules of the oracle, they verify that keep times are respected, that no
 * stale write is accepted, and that an isolated holder stops in time.
 */
import { type Claim, title, violationsOf } from "../support/oracle.ts";
import type { Ledger } from "./ledger.ts";
import type { LockHistory } from "./lock-history.ts";
import { type FaultRecord, type Keep, podOf } from "./record.ts";

/**
 * Every safety check for one lock: the default lock, a named lock or a partition.
 * @param usableMs the longest lease of this lock in a pod, on the true clock
 */
export function violationsOfLock(
  { claims, ledger }: LockHistory,
  faults: readonly FaultRecord[],
  usableMs: (pod: string) => number,
): readonly string[] {
  const { all, keeps } = claims;
  return [
    ...violationsOf(all),
    ...violationsOfKeeps(all, keeps),
    ...violationsOfLedger(ledger),
    ...violationsOfCuts(all, faults, usableMs),
  ];
}

/** Compares each keep time with the next holder, which is the one with the next higher token. */
function violationsOfKeeps(claims: readonly Claim[], keeps: readonly Keep[]): readonly string[] {
  const ordered = claims.toSorted((a, b) => a.token - b.token);
  const successors = new Map(ordered.map(({ token }, position) => [token, ordered[position + 1]]));
  return keeps.flatMap((keep) => {
    const next = successors.get(keep.token);
    if (next === undefined || next.fromMs >= keep.untilMs) return [];
    // A try over HTTP compares the record of a library's job with its own pod's wall clock, which faults change (J3).
    if (keep.name.includes("/client-") && next.name.includes("/http-")) return [];
    const earlyMs = (keep.untilMs - next.fromMs).toFixed(3);
    return [`${title(next)} acquired the lock ${earlyMs} ms before the keep time of ${title(keep)} ended`];
  });
}

/** Judges the accepted writes with the oracle, and checks that no valid holder was rejected. */
export function violationsOfLedger({ writers, refusals }: Pick<Ledger, "writers" | "refusals">): readonly string[] {
  const claims = writers.map(({ name, token, first, last }) => ({
    name,
    token,
    fromMs: first.atMs,
    untilMs: last.atMs,
  }));
  const violations = violationsOf(claims).map((violation) => `in the ledger, ${violation}`);
  for (const { name, token, atMs, untilMs, late } of refusals) {
    // Rejecting a write is correct after the writer's tenure, which a handover can end before the deadline.
    if (late || atMs >= untilMs) continue;
    const leftMs = (untilMs - atMs).toFixed(3);
    violations.push(`a write of ${title({ name, token })} was rejected ${leftMs} ms before its deadline`);
  }
  return violations;
}

/**
 * Checks that an isolated holder acts for at most one usable lease.
 * @param usableMs the usable lease of a pod in real time, given the pod's clock rate
 */
export function violationsOfCuts(
  claims: readonly Claim[],
  faults: readonly FaultRecord[],
  usableMs: (name: string) => number,
): readonly string[] {
  const cuts = faults.filter(({ kind, proof }) => (kind === "cut" || kind === "split-all") && proof !== null);
  return cuts.flatMap(({ targets, injected, healed }) =>
    claims
      .filter(({ name, fromMs }) => targets.includes(podOf(name)) && fromMs <= injected.toMs)
      .flatMap((claim) => {
        const latestMs = injected.toMs + usableMs(podOf(claim.name));
        // The lease may be renewed once the partition has healed.
        const endMs = Math.min(claim.untilMs, healed?.fromMs ?? Number.POSITIVE_INFINITY);
        if (endMs <= latestMs) return [];
        return [
          `${title(claim)} was isolated and stayed valid ${(endMs - latestMs).toFixed(3)} ms longer than its lease`,
        ];
      }),
  );
}

/**
 * The faults during which the group had at least three voters. With fewer, a holder that is cut off from its peers may
 * continue as the only voter: the group lease is the tiebreaker, and no cut of the test bed affects access to it.
 */
export function faultsWithThreeVoters(faults: readonly FaultRecord[], pods: number): readonly FaultRecord[] {
  const endOf = ({ healed }: FaultRecord): number => healed?.toMs ?? Number.POSITIVE_INFINITY;
  const replacements = faults.filter(({ kind }) => kind === "terminate" || kind === "directory-emptied");
  return faults.filter((fault) => {
    const absent = replacements.filter(
      (other) => other.injected.fromMs < endOf(fault) && endOf(other) > fault.injected.fromMs,
    );
    return pods - absent.length >= 3;
  });
}
