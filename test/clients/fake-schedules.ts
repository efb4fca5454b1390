/** `GET /schedule` of the fake sidecar. A scenario supplies the plans, so nothing here reads the expression. */
import { isLockName } from "../../src/base/lock-name.ts";
import { NO_ROUTE, type Reply } from "./fake-leader.ts";
import { ERRORS, type FakeState, LEASE_MS } from "./fake-state.ts";
import { check } from "./session-messages.ts";

const PARAMETERS = new Set(["name", "cron", "timeZone", "attempts", "maxDelayMs", "cursor"]);
const WAIT_MS = 100;

export interface Plan {
  readonly run?: { readonly dueAt: number; readonly attemptsLeft: number };
  readonly waitMs?: number;
}

export class FakeSchedule {
  /** The next response, until a request has received it. */
  plan: Plan | null = null;
  /** The latest request, if it passed the cursor of the response before it. */
  continuation: URLSearchParams | null = null;
  readonly #cursors: string[] = [];
  #hasReceivedCursor = false;

  reply(query: URLSearchParams): Reply {
    const cursor = query.get("cursor");
    check(cursor === null ? !this.#hasReceivedCursor : this.#cursors.includes(cursor), "the cursor is wrong");
    this.#hasReceivedCursor = cursor !== null;
    this.continuation = cursor === this.#cursors.at(-1) ? query : null;

    // A client must encode the cursor, and ignore unknown fields.
    this.#cursors.push(`${this.#cursors.length}+&=`);
    const body = { cursor: this.#cursors.at(-1), waitMs: WAIT_MS, leaseMs: LEASE_MS, futureField: {}, ...this.plan };
    this.plan = null;
    return [200, body];
  }
}

export class FakeSchedules {
  readonly #state: FakeState;
  readonly #schedules = new Map<string | null, FakeSchedule>();

  constructor(state: FakeState) {
    this.#state = state;
  }

  get(name: string | null): FakeSchedule {
    const schedule = this.#schedules.get(name) ?? new FakeSchedule();
    this.#schedules.set(name, schedule);
    return schedule;
  }

  reply(query: URLSearchParams): Reply {
    const name = query.get("name") ?? "";
    check(isLockName(name) && query.has("cron"), "a schedule needs a name and an expression");
    check(
      [...query.keys()].every((key) => PARAMETERS.has(key)),
      "a parameter is unknown",
    );
    this.#state.requests += 1;
    if (this.#state.lacksLockApi) return NO_ROUTE;

    const code = this.#state.takeRejection();
    if (code !== null) return [ERRORS[code].status, { error: { code, message: ERRORS[code].message } }];
    return this.get(name).reply(query);
  }
}
