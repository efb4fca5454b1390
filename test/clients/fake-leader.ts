/** The routes of the fake sidecar that request no lock: watching the leader, priorities, extensions and failures. */
import { type FakeLock, type FakeState, LEASE_MS, OWN_POD } from "./fake-state.ts";
import { check, isIntegerIn } from "./session-messages.ts";

const HOLDER_ROUTE = /^POST (?:\/locks\/(?<lock>.+))?\/(?<action>extend|fail)$/u;
const ADDRESSES: Readonly<Record<string, string>> = { "app-0": "10.0.0.7", "app-1": "fd00::8" };

export type Reply = readonly [status: number, body: object];
type Body = Readonly<Record<string, unknown>>;

const failure = (status: number, code: string): Reply => [status, { error: { code, message: "rejected" } }];

export const NO_ROUTE = failure(404, "not_found");

export class FakeLeaderRoutes {
  priority = 0;
  /** Counts the requests for an extension, whether or not they succeed. */
  extensions = 0;
  /** Counts the reports of a failure that have the token of their lock. */
  failures = 0;
  readonly #state: FakeState;

  constructor(state: FakeState) {
    this.#state = state;
  }

  static handles(route: string): boolean {
    return ["GET /holder", "PUT /priority"].includes(route) || HOLDER_ROUTE.test(route);
  }

  /** @param longPoll waits for a change of the default lock, if the query requests that */
  async reply(route: string, body: Body, longPoll: () => Promise<void>): Promise<Reply> {
    const { action, lock: name } = HOLDER_ROUTE.exec(route)?.groups ?? {};
    const lock = this.#state.lock(null);
    if (action !== undefined) {
      const { token, ...unknown } = body;
      check(isIntegerIn(token, 1) && Object.keys(unknown).length === 0, "the body must have only a token");
      const held = name === undefined ? lock : this.#state.lock(decodeURIComponent(name));
      return action === "fail" ? this.#fail(held, token) : this.#extend(held, token);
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

  /** The scenario starts the handover that follows. */
  #fail(lock: FakeLock, token: number): Reply {
    if (token !== lock.token) return failure(409, "not_holder");
    this.failures += 1;
    return [200, {}];
  }

  #extend(lock: FakeLock, token: number): Reply {
    this.extensions += 1;
    const drainRemainingMs = Math.floor(lock.drainEndMs - performance.now());
    const isValid = token === lock.token && lock.deadlineNs > process.hrtime.bigint();
    if (!isValid || lock.reason !== "draining" || drainRemainingMs <= 0) return failure(409, "not_holder");
    const remainingMs = Math.min(LEASE_MS, drainRemainingMs);
    lock.extend(remainingMs);
    return [200, { remainingMs, drainRemainingMs }];
  }
}
