/** The routes of the fake sidecar that request no lock: watching the leader, priorities, and extending a drain. */
import { type FakeLock, type FakeState, LEASE_MS, OWN_POD } from "./fake-state.ts";
import { check, isIntegerIn } from "./session-messages.ts";

const EXTEND_ROUTE = /^POST (?:\/locks\/(?<lock>.+))?\/extend$/u;
const ADDRESSES: Readonly<Record<string, string>> = { "app-0": "10.0.0.7", "app-1": "fd00::8" };

export type Reply = readonly [status: number, body: object];
type Body = Readonly<Record<string, unknown>>;

const failure = (status: number, code: string): Reply => [status, { error: { code, message: "rejected" } }];

export class FakeLeaderRoutes {
  priority = 0;
  /** Counts the requests for an extension, whether or not they succeed. */
  extensions = 0;
  readonly #state: FakeState;

  constructor(state: FakeState) {
    this.#state = state;
  }

  static handles(route: string): boolean {
    return ["GET /holder", "PUT /priority"].includes(route) || EXTEND_ROUTE.test(route);
  }

  /** @param longPoll waits for a change of the default lock, if the query requests that */
  async reply(route: string, body: Body, longPoll: () => Promise<void>): Promise<Reply> {
    const extend = EXTEND_ROUTE.exec(route);
    const lock = this.#state.lock(null);
    if (extend !== null) {
      this.extensions += 1;
      const name = extend.groups?.["lock"];
      return this.#extend(name === undefined ? lock : this.#state.lock(decodeURIComponent(name)), body);
    }
    if (route === "PUT /priority") return this.#setPriority(body);
    await longPoll();
    return [
      200,
      { name: lock.holder, address: ADDRESSES[lock.holder ?? ""] ?? null, self: OWN_POD, index: lock.index },
    ];
  }

  #setPriority({ priority, ...unknown }: Body): Reply {
    check(isIntegerIn(priority, 0, 100) && Object.keys(unknown).length === 0, "the priority is invalid");
    this.priority = priority;
    return [200, { priority }];
  }

  #extend(lock: FakeLock, { token, ...unknown }: Body): Reply {
    check(isIntegerIn(token, 1) && Object.keys(unknown).length === 0, "an extension must have only a token");
    const drainRemainingMs = Math.floor(lock.drainEndMs - performance.now());
    const isValid = token === lock.token && lock.deadlineNs > process.hrtime.bigint();
    if (!isValid || lock.reason !== "draining" || drainRemainingMs <= 0) return failure(409, "not_holder");
    const remainingMs = Math.min(LEASE_MS, drainRemainingMs);
    lock.extend(remainingMs);
    return [200, { remainingMs, drainRemainingMs }];
  }
}
