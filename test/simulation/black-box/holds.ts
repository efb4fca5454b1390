/** Mutual exclusion and rising tokens, judged only by the responses that applications receive. */
import type { FencingToken } from "../../../src/base/types.ts";
import { check, ROUNDING_MS } from "../invariants/violation.ts";

/** The key of the default lock. No named lock is empty. */
export const DEFAULT_LOCK = "";

export interface Hold {
  readonly lock: string;
  readonly client: string;
  readonly token: FencingToken;
  /** The true time until which the client works: its last deadline, or the time at which it stopped. */
  untilMs: number;
}

export class Holds {
  /** The latest hold of each lock. Earlier ones had ended when it was granted. */
  readonly latest = new Map<string, Hold>();
  tenures = 0;
  lockMoves = 0;

  /** Records a grant or a renewal, and returns the hold that it belongs to. */
  onGrant(grant: Hold, nowMs: number): Hold {
    const { lock, client, token } = grant;
    const previous = this.latest.get(lock);
    if (previous?.client === client && previous.token === token) {
      previous.untilMs = Math.max(previous.untilMs, grant.untilMs);
      return previous;
    }
    const isDefault = lock === DEFAULT_LOCK;
    if (previous !== undefined) {
      const leftMs = previous.untilMs - nowMs;
      const succession = `${describe(grant)} follows ${describe(previous)}`;
      check(
        previous.client === client || leftMs < ROUNDING_MS,
        isDefault ? "exclusion" : "named exclusion",
        () => `${succession}, which is valid for another ${leftMs.toFixed(0)} ms`,
      );
      check(token > previous.token, isDefault ? "token" : "named token", () => succession);
    }
    this[isDefault ? "tenures" : "lockMoves"] += 1;
    this.latest.set(lock, grant);
    return grant;
  }
}

export function describe({ lock, token, client }: Hold): string {
  return `${lock || "leadership"} (token ${token}, ${client})`;
}
