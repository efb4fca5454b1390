/** The sessions and polls that await a change in the status of their requests. */
import { SmallMap } from "../../../base/small-map.ts";
import { SlicedPass } from "../../../node/timers/sliced-pass.ts";
import type { Clock } from "../../../ports/clock.ts";
import type { LockNotification } from "../api.ts";
import { type Interest, keyOf, type Topic, topicOf } from "../protocol/interest.ts";

/** The status has changed, or some request has received its first response from the leader. */
export type TopicEvent = "change" | "answer";

export type Listener = (notification: LockNotification) => void;

interface Subscription {
  readonly interest: Interest;
  readonly listener: Listener;
}

export class Notifications {
  readonly #listeners = new Map<Topic, SmallMap<Listener, Subscription>>();
  /** The number of listeners, by `keyOf`. A poll may outlast its request and create another. */
  readonly #counts = new Map<string, number>();
  readonly #classify: (interest: Interest, event: TopicEvent) => LockNotification;
  readonly #pending = new Map<Topic, TopicEvent>();
  /** A change of leader concerns every waiter. */
  readonly #delivery: SlicedPass<readonly [Topic, TopicEvent]>;

  /** @param classify returns what an event means for one request, at the time of the notification. */
  constructor(clock: Clock, classify: (interest: Interest, event: TopicEvent) => LockNotification) {
    this.#delivery = new SlicedPass(clock, (events) => this.#deliver(events));
    this.#classify = classify;
  }

  get isEmpty(): boolean {
    return this.#listeners.size === 0;
  }

  get topics(): readonly Topic[] {
    return [...this.#listeners.keys()];
  }

  /** Whether a session or a poll awaits the request. */
  has(interest: Interest): boolean {
    return this.#counts.has(keyOf(interest));
  }

  /** Call the returned function once, to remove the listener. */
  add(interest: Interest, listener: Listener): () => void {
    const topic = topicOf(interest);
    const key = keyOf(interest);
    const listeners = this.#listeners.get(topic) ?? new SmallMap<Listener, Subscription>();
    listeners.set(listener, { interest, listener });
    this.#listeners.set(topic, listeners);
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1);
    return () => {
      const remaining = (this.#counts.get(key) ?? 0) - 1;
      if (remaining > 0) this.#counts.set(key, remaining);
      else this.#counts.delete(key);
      listeners.delete(listener);
      if (listeners.size === 0) this.#listeners.delete(topic);
    };
  }

  /** Listeners run in a microtask, so that they never interrupt a step or the building of a response. */
  schedule(topic: Topic, event: TopicEvent): void {
    if (!this.#listeners.has(topic)) return;
    const isFirst = this.#pending.size === 0;
    if (this.#pending.get(topic) !== "change") this.#pending.set(topic, event);
    if (isFirst) queueMicrotask(() => this.#delivery.start(this.#pending));
  }

  #deliver(events: readonly (readonly [Topic, TopicEvent])[]): void {
    for (const [topic] of events) this.#pending.delete(topic);
    for (const [topic, event] of events) {
      for (const { interest, listener } of this.#listeners.get(topic)?.values() ?? []) {
        listener(this.#classify(interest, event));
      }
    }
  }
}
