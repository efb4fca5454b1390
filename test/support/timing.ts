/**
 * The timing of the unit and paper tests: a lease of 1100 ms at a drift of 10%, which gives round numbers. U and WINDOW
 * are literals, so that they do not depend on the code under test.
 */
import { holderMs } from "../../src/base/types.ts";
import type { LeaseTiming } from "../../src/core/lease/timing.ts";
import type { TicketPolicy } from "../../src/core/raft/ticket-state.ts";

/** The lease duration that voters promise, in ms. */
export const D = 1_100;
/** The usable lease, D x 0.9 / 1.1, in ms. */
export const U = 900;
/** The heartbeat interval, in ms. */
export const H = 100;
/** The election window, D - U, in ms. */
export const WINDOW = 200;

/** A group lease that never expires, for tests of the leader lease alone. */
export const FOREVER = holderMs(Number.MAX_SAFE_INTEGER);

export const TIMING: LeaseTiming = { leaseDurationMs: D, clockDrift: 0.1, heartbeatIntervalMs: H };

/** Three or more voters use no recovery tickets. Two voters always do. */
export const WITHOUT_FAST_RECOVERY: TicketPolicy = { pledgeMs: null, isStoreUnavailable: false, isTicketInUse: false };
