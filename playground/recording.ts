/**
 * What happened in a simulated world, moment by moment. The page draws from it alone, so it can go back, and a run that
 * is over is shown like one that goes on.
 */
import type { NodeEvent } from "../src/ports/observer.ts";
import type { PeerMessage } from "../src/ports/transport.ts";
import type { Machine } from "../test/simulation/machine.ts";
import type { Spectator } from "../test/simulation/spectator.ts";
import type { World } from "../test/simulation/world.ts";
import type { Journey } from "../test/simulation/ports/memory-group-lease.ts";
import type { Flight, GroupLeaseState, LateWrite, PodState, Recorded, Sentence, Told, Topic } from "./recorded.ts";
import { API_AWAY, API_BACK, sentenceOfChange, sentenceOfEvent, TWO_HOLDERS } from "./sentences.ts";
import { firstAfter, Track } from "./track.ts";

/** Its place among the ends of a message. */
export const API_SERVER = -1;

/** How long a lost message is seen, and the longest way that is shown. */
const LOST_MS = 20;
const LONGEST_WAY_MS = 3_000;

export class Recording implements Spectator {
  readonly pods: readonly Track<PodState>[];
  readonly groupLease: Track<GroupLeaseState>;
  readonly flights: Flight[];
  readonly story: Told[];
  readonly lateWrites: LateWrite[];
  /** When anything changed that can be seen. */
  readonly moments: { readonly atMs: number }[];
  #world: World | null = null;
  #newestToken = 0;
  #lastEvent: NodeEvent["kind"] | null = null;
  #version: string | null = null;
  #renewedMs = 0;
  /** The token with which a paused application was about to write, by pod. */
  readonly #inHand = new Map<number, number>();

  constructor({ pods, groupLease, flights, story, lateWrites, moments }: Recorded) {
    this.pods = pods.map((entries) => new Track(entries));
    this.groupLease = new Track(groupLease);
    this.flights = [...flights];
    this.story = [...story];
    this.lateWrites = [...lateWrites];
    this.moments = [...moments];
  }

  get recorded(): Recorded {
    const { pods, groupLease, flights, story, lateWrites, moments } = this;
    const entries = pods.map((track) => track.entries);
    return { pods: entries, groupLease: groupLease.entries, flights, story, lateWrites, moments };
  }

  watch(world: World): void {
    this.#world = world;
  }

  happened(): void {
    const world = this.#world;
    if (world === null) return;
    const { nowMs } = world.agenda;
    const wasAway = this.groupLease.entries.at(-1)?.value.isAway === true;
    let hasChanged = this.groupLease.put(nowMs, this.#lookAtGroupLease(world));
    if (world.around.api.isAway !== wasAway) this.tell(wasAway ? API_BACK : API_AWAY);
    for (const machine of world.machines) {
      const track = this.pods[machine.position];
      const before = track?.entries.at(-1)?.value ?? null;
      const state = lookAt(machine, world);
      if (track?.put(nowMs, state) !== true) continue;
      hasChanged = true;
      if (before !== null) this.#tellChange(machine, before, state, nowMs);
    }
    if (!hasChanged) return;
    this.#mark(nowMs);
    const acting = this.pods.filter((track) => (track.entries.at(-1)?.value.actsUntilMs ?? 0) > nowMs);
    if (acting.length > 1) this.tell(TWO_HOLDERS);
  }

  sent(from: number, to: number, message: PeerMessage, arrivalMs: number | null): void {
    const topic = topicOf(message);
    if (topic !== null) this.#fly(from, to, topic, arrivalMs);
  }

  asked(from: number, _request: "read" | "write", { thereMs, backMs }: Journey): void {
    const nowMs = this.#world?.agenda.nowMs ?? 0;
    const isThere = thereMs < Infinity;
    this.#fly(from, API_SERVER, "api", isThere ? nowMs + thereMs : null);
    if (isThere && backMs < Infinity) this.#fly(API_SERVER, from, "api", nowMs + thereMs + backMs, nowMs + thereMs);
  }

  told(machine: Machine, event: NodeEvent): void {
    const wasHandover = this.#lastEvent === "transferStarted";
    this.#lastEvent = event.kind;
    // Who hands its term over steps down with it: that was told.
    if (event.kind === "roleChanged" && wasHandover) return;
    const before = this.pods[machine.position]?.entries.at(-1)?.value ?? null;
    const groupLeaseEnd = machine.life?.seen?.groupLeaseEnd ?? null;
    const isGroupLeaseOver = groupLeaseEnd !== null && groupLeaseEnd <= machine.holderNow();
    const sentence = sentenceOfEvent(machine.name, event, before, isGroupLeaseOver);
    if (sentence !== null) this.tell(sentence);
  }

  tell(sentence: Sentence): void {
    const atMs = this.#world?.agenda.nowMs ?? 0;
    const last = this.story.at(-1);
    if (last?.text !== sentence.text) this.story.push({ ...sentence, atMs });
  }

  /** The newest token that any application had been given by then: a store refuses all others. */
  newestTokenAt(atMs: number): number {
    return Math.max(...this.pods.map((track) => track.at(atMs)?.token ?? 0));
  }

  /** Messages that are on their way at this moment. */
  *flying(atMs: number): Generator<Flight> {
    for (let next = firstAfter(this.flights, atMs - LONGEST_WAY_MS); next < this.flights.length; next += 1) {
      const flight = this.flights[next];
      // Answers of the API server are noted when they are asked for.
      if (flight === undefined || flight.atMs > atMs + LONGEST_WAY_MS) return;
      if (flight.atMs <= atMs && atMs < flight.arrivalMs) yield flight;
    }
  }

  #tellChange(machine: Machine, before: PodState, state: PodState, nowMs: number): void {
    this.#newestToken = Math.max(this.#newestToken, state.token ?? 0);
    const pod = machine.position;
    if (state.life === "paused" && before.life !== "paused" && before.actsUntilMs > nowMs && before.token !== null)
      this.#inHand.set(pod, before.token);
    const late = before.life === "paused" && state.life !== "paused" ? (this.#inHand.get(pod) ?? null) : null;
    this.#inHand.delete(state.life === "paused" ? -1 : pod);
    const sentence = sentenceOfChange(machine.name, before, state, nowMs);
    if (sentence !== null) this.tell(sentence);
    if (late === null || state.life === "dead") return;
    const isRefused = late < this.#newestToken;
    this.lateWrites.push({ atMs: nowMs, pod, isRefused });
    if (!isRefused) return;
    const text = `${machine.name} wakes up in the middle of a write. The store refuses it: its token is too old.`;
    this.tell({ text, rule: "fence" });
  }

  #lookAtGroupLease({ agenda, around }: World): GroupLeaseState {
    const { object } = around.groupLease;
    if (object !== null && object.version !== this.#version) {
      this.#version = object.version;
      this.#renewedMs = agenda.nowMs;
    }
    return {
      isAway: around.api.isAway,
      groupId: object?.record?.groupId ?? null,
      renewedMs: this.#renewedMs,
      durationMs: object?.record?.durationMs ?? 0,
    };
  }

  #fly(from: number, to: number, topic: Topic, arrivalMs: number | null, atMs?: number): void {
    const sentMs = atMs ?? this.#world?.agenda.nowMs ?? 0;
    const isLost = arrivalMs === null;
    this.flights.push({ from, to, topic, atMs: sentMs, arrivalMs: arrivalMs ?? sentMs + LOST_MS, isLost });
    if (atMs === undefined) this.#mark(sentMs);
  }

  #mark(atMs: number): void {
    if (this.moments.at(-1)?.atMs !== atMs) this.moments.push({ atMs });
  }
}

function lookAt(machine: Machine, { agenda, checks, network, machines }: World): PodState {
  const { life, clock, position } = machine;
  const { nowMs } = agenda;
  const acting = machine.applications.reduce((a, b) => ((a.actsUntil ?? 0) >= (b.actsUntil ?? 0) ? a : b));
  const deadline = life === null ? null : checks.promises.deadlineOf(life);
  const others = [...machines.keys()].filter((other) => other !== position);
  // What is over is 0: its end is in the state before.
  const ahead = (ms: number): number => (ms > nowMs ? Math.round(ms * 10) / 10 : 0);
  return {
    life: lifeOf(machine),
    role: life?.seen?.role ?? null,
    term: life?.seen?.term ?? 0,
    token: acting.token,
    actsUntilMs: acting.actsUntil === null ? 0 : ahead(clock.whenHolder(acting.actsUntil, nowMs)),
    promiseUntilMs: deadline === null ? 0 : ahead(clock.whenMonotonic(deadline, nowMs)),
    isCutOff: others.length > 0 && others.every((other) => !network.isOpen(position, other)),
    rate: clock.rate,
  };
}

function lifeOf({ life, paused }: Machine): PodState["life"] {
  if (life === null) return "dead";
  if (paused) return "paused";
  return life.leaving ? "stopping" : "running";
}

/** Null: nothing that the playground shows. */
function topicOf({ kind }: PeerMessage): Topic | null {
  switch (kind) {
    case "appendRequest":
    case "installSnapshot":
      return "heartbeat";
    case "appendReply":
      return "reply";
    case "preVoteRequest":
    case "preVoteReply":
    case "voteRequest":
    case "voteReply":
      return "election";
    case "handover":
      return "order";
    case "joinRequest":
    case "joinElsewhere":
    case "joinAccepted":
    case "removed":
      return "join";
    case "lockAsk":
    case "lockTell":
    case "lockTable":
      return null;
  }
}
