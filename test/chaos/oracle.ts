/**
 * The verdict on safety: never more than one holder, rising tokens, no stale write accepted, and a cut-off holder stops
 * in time. A microsecond of overlap is a violation: a slow machine delays answers, it does not make two of them true at
 * once.
 */
import type { Ledger } from "./ledger.ts";
import type { LockHistory } from "./lock-history.ts";
import { type Claim, type FaultRecord, type Keep, podOf } from "./record.ts";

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

/** Everything in which exclusion or the order of tokens failed; empty when they held. Touching claims are fine. */
export function violationsOf(claims: readonly Claim[]): readonly string[] {
  const ordered = claims.toSorted((a, b) => a.fromMs - b.fromMs || a.token - b.token);
  return [...overlaps(ordered), ...fallenTokens(ordered)];
}

/** Each claim against the one before it that reaches furthest. */
function overlaps(ordered: readonly Claim[]): readonly string[] {
  const faults: string[] = [];
  let reaching: Claim | null = null;
  for (const claim of ordered) {
    if (reaching !== null && claim.fromMs < reaching.untilMs) {
      const commonMs = Math.min(claim.untilMs, reaching.untilMs) - claim.fromMs;
      faults.push(
        `two holders for ${commonMs.toFixed(3)} ms: ${title(reaching)} up to ${reaching.untilMs.toFixed(3)}, ` +
          `${title(claim)} from ${claim.fromMs.toFixed(3)}`,
      );
    }
    if (reaching === null || claim.untilMs > reaching.untilMs) reaching = claim;
  }
  return faults;
}

/** Equal tokens are a fault too: the ledger could not tell the writers apart. */
function fallenTokens(ordered: readonly Claim[]): readonly string[] {
  const faults: string[] = [];
  let highest: Claim | null = null;
  for (const claim of ordered) {
    if (highest !== null && claim.token <= highest.token) {
      const verb = claim.token === highest.token ? "repeats" : "falls below";
      faults.push(`a token ${verb} an earlier one: first ${title(highest)}, later ${title(claim)}`);
    }
    if (highest === null || claim.token > highest.token) highest = claim;
  }
  return faults;
}

/** Compares each keep time with the next holder, which is the one with the next higher token. */
function violationsOfKeeps(claims: readonly Claim[], keeps: readonly Keep[]): readonly string[] {
  const ordered = claims.toSorted((a, b) => a.token - b.token);
  const successors = new Map(ordered.map(({ token }, position) => [token, ordered[position + 1]]));
  return keeps.flatMap((keep) => {
    const next = successors.get(keep.token);
    if (next === undefined || next.fromMs >= keep.untilMs) return [];
    const earlyMs = (keep.untilMs - next.fromMs).toFixed(3);
    return [`${title(next)} acquired the lock ${earlyMs} ms before the keep time of ${title(keep)} ended`];
  });
}

/** What the ledger shows: tokens in order, one writer each, no valid holder refused. */
export function violationsOfLedger({ pages, refusals }: Pick<Ledger, "pages" | "refusals">): readonly string[] {
  const faults: string[] = [];
  for (const [position, page] of pages.entries()) {
    const before = pages[position - 1];
    if (before === undefined) continue;
    if (page.token < before.token) faults.push(`the ledger took ${title(page)} after ${title(before)}`);
    if (page.token === before.token) faults.push(`two writers with one token: ${title(before)}, ${title(page)}`);
    const lastAtMs = before.last.atMs;
    if (lastAtMs > page.first.atMs) faults.push(`${title(before)} wrote after ${title(page)} had begun`);
  }
  for (const { name, token, atMs, untilMs, late } of refusals) {
    // After its tenure, which a handover ends before the deadline, a writer is refused with right.
    if (late || atMs >= untilMs) continue;
    const leftMs = (untilMs - atMs).toFixed(3);
    faults.push(`a write of ${title({ name, token })} was refused ${leftMs} ms before its deadline`);
  }
  return faults;
}

/**
 * A holder that is cut off can act for U at most.
 * @param usableMs U on the true clock, for each pod's own clock rate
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
        // After the heal it may be renewed again.
        const endMs = Math.min(claim.untilMs, healed?.fromMs ?? Number.POSITIVE_INFINITY);
        if (endMs <= latestMs) return [];
        return [`${title(claim)} was cut off and was valid ${(endMs - latestMs).toFixed(3)} ms longer than its lease`];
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

function title({ name, token }: { readonly name: string; readonly token: number }): string {
  return `${name} with token ${token}`;
}
