/** A session client for a simulated pod. It records the sidecar's events, and renews until it is frozen. */
import type { ClientMessage, Session, SessionEvent } from "../../../src/features/locks/session/api.ts";
import { D } from "../../support/timing.ts";
import type { LockPods } from "./lock-pods.ts";

type Event<Name extends SessionEvent["event"]> = SessionEvent & { readonly event: Name };
type Untimed<Message> = Message extends unknown ? Omit<Message, "at"> : never;

/** The client's clock is unrelated to the sidecar's. */
const CLOCK_OFFSET_MS = 7_000_000;

export class SessionClient {
  readonly events: SessionEvent[] = [];
  isFrozen = false;
  readonly #pods: LockPods;
  readonly #session: Session;
  #isClosed = false;

  constructor(pods: LockPods, pod: number, client: string) {
    this.#pods = pods;
    this.#session = pods.locks(pod).openSession(client, (event) => this.events.push(event));
    this.#renewLater();
  }

  send(...messages: readonly Untimed<ClientMessage>[]): void {
    const at = this.#pods.world.clock.nowMs + CLOCK_OFFSET_MS;
    this.#session.receive(messages.map((message) => ({ ...message, at }) as ClientMessage));
  }

  all<Name extends SessionEvent["event"]>(name: Name, id?: number): readonly Event<Name>[] {
    const matches = (event: SessionEvent): event is Event<Name> =>
      event.event === name && (id === undefined || ("id" in event && event.id === id));
    return this.events.filter(matches);
  }

  /** Runs the simulation until the event has arrived, and returns its first occurrence. */
  async until<Name extends SessionEvent["event"]>(name: Name, id?: number): Promise<Event<Name>> {
    await this.#pods.world.until(`${name} for request ${id}`, () => this.all(name, id).length > 0, 60_000);
    return this.all(name, id)[0] as Event<Name>;
  }

  /** The latest deadline that the client has received, in simulated time. */
  get deadlineMs(): number {
    const deadlines = [...this.all("granted"), ...this.all("renewed")].filter(({ ttlMs }) => ttlMs > 0);
    return Math.max(...deadlines.map(({ at, ttlMs }) => at + ttlMs - CLOCK_OFFSET_MS));
  }

  close(): void {
    this.#isClosed = true;
    this.#session.close();
  }

  #renewLater(): void {
    this.#pods.world.after(D / 4, () => {
      if (this.#isClosed) return;
      if (!this.isFrozen) this.send({ op: "renew" });
      this.#renewLater();
    });
  }
}
