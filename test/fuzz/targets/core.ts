/**
 * Schema-valid messages, delivered to a core in each of its roles (src/adapters/transport/schemas.ts, src/core/raft).
 *
 * An input is `{"state": n, "steps": [{"from": n, "afterMs": n, "message": {…}}]}`. Invariant: the schema guarantees
 * everything that the core asserts about a single message. Group-wide assertions (`GROUP_ASSERTIONS`) are not findings,
 * because a member that violates Raft can trigger them.
 */
import * as v from "valibot";
import { AssertionError } from "../../../src/base/assert.ts";
import { logIndex, type Now, term } from "../../../src/base/types.ts";
import type { PeerMessage } from "../../../src/ports/transport.ts";
import { Core } from "../../../src/core/raft/core.ts";
import type { Input } from "../../../src/core/raft/effect.ts";
import type { Message } from "../../../src/core/raft/message.ts";
import { memberAt, TOKEN_BASE } from "../../support/cluster.ts";
import { baseOf, claim, config, configurationOf, hardStateOf, noop, nowOf } from "../../support/entries.ts";
import {
  appendReply,
  appendRequest,
  handover,
  MESSAGE_KINDS,
  preVoteReply,
  preVoteRequest,
  voteReply,
  voteRequest,
  originAt,
} from "../../support/messages.ts";
import { FOREVER, WITHOUT_FAST_RECOVERY } from "../../support/timing.ts";
import { mutateJson, tryParseJson } from "../engine/json.ts";
import { require, type Target } from "../engine/target.ts";
import { MESSAGE_SCHEMAS, toSchemaInput } from "../../support/codec.ts";

/** The messages of the assertions that only a member that violates Raft can trigger. */
const GROUP_ASSERTIONS = [
  "one leader at a time (Raft paper, 5.2)",
  "a committed entry never conflicts (Raft paper, 5.4.3)",
  "a follower's match index is within the leader's log",
  "a snapshot is not older than the applied state",
  "a truncation does not reach into the snapshot",
  "tokens increase",
];
const MAX_STEPS = 6;
/** A term or index that no correct member reaches: it would take 52 days at one increment per nanosecond. */
const FAR = 2 ** 52;

const count = v.pipe(
  v.number(),
  v.transform((value) => (Number.isFinite(value) ? Math.abs(Math.trunc(value)) : 0)),
);
const stepSchema = v.object({ from: v.fallback(count, 1), afterMs: v.fallback(count, 0), message: v.unknown() });
const inputSchema = v.object({
  state: v.fallback(count, 0),
  steps: v.fallback(v.array(v.fallback(v.nullable(stepSchema), null)), []),
});

const LOG = [noop(1, 1), claim(2, 1, 1), noop(3, 2), config(4, 2, configurationOf([0, 1, 2], [3])), noop(5, 3)];
/** The core's PRNG seed, which is also the boot ID that peers echo in a handover. */
const SEED = 7;
const TIMING = { leaseDurationMs: 1_000, clockDrift: 0.1, heartbeatIntervalMs: 100 };

/** Input sequences that bring a fresh core into each role, with well-behaved peers. */
const ROLES: readonly (readonly [number, Input][])[] = [
  [],
  [[2_000, { kind: "tick" }]],
  [
    [2_000, { kind: "tick" }],
    [2_001, messageFrom(1, preVoteReply(4, true))],
  ],
  [
    [2_000, { kind: "tick" }],
    [2_001, messageFrom(1, preVoteReply(4, true))],
    [2_002, messageFrom(1, voteReply(4, true))],
    [2_003, { kind: "persisted", index: logIndex(6), term: term(4) }],
    [2_004, messageFrom(1, appendReply(4, { round: 1, matchIndex: 6 }))],
  ],
  [[2_000, messageFrom(2, appendRequest(4, { prevIndex: 5, prevTerm: 3, entries: [noop(6, 4)], commitIndex: 5 }))]],
];

function messageFrom(position: number, message: Message): Input {
  return { kind: "message", from: memberAt(position), message };
}

function coreIn(state: number): { readonly core: Core; readonly nowMs: number } {
  const core = new Core({
    self: memberAt(0),
    timing: TIMING,
    priority: 0,
    seed: SEED,
    base: baseOf(configurationOf([0, 1, 2])),
    tokenBase: TOKEN_BASE,
    ticketPolicy: WITHOUT_FAST_RECOVERY,
    lock: [],
    removed: [],
    hardState: hardStateOf(3, null, 1_000),
    entries: LOG,
    bootedAt: nowOf(0),
    groupLeaseEnd: FOREVER,
  });
  let nowMs = 1_500;
  for (const [atMs, input] of ROLES[state % ROLES.length] ?? []) {
    core.step(input, nowOf(atMs));
    nowMs = atMs;
  }
  return { core, nowMs };
}

/** Returns the message as the codec would deliver it, or null if the codec rejects it. */
function accepted(value: unknown): Message | null {
  const rawKind: unknown = typeof value === "object" && value !== null ? Reflect.get(value, "kind") : undefined;
  const kind = MESSAGE_KINDS.find((known) => known === rawKind);
  if (kind === undefined) return null;
  const result = v.safeParse<v.GenericSchema<unknown, PeerMessage>>(MESSAGE_SCHEMAS[kind], value);
  // MESSAGE_KINDS contains only Raft messages.
  return result.success ? (result.output as Message) : null;
}

function isFar(message: Message): boolean {
  const snapshot =
    message.kind === "installSnapshot" ? [message.snapshot.index, message.snapshot.lock[0]?.token ?? 0] : [];
  const index = message.kind === "appendRequest" ? [message.prevIndex, message.entries[0]?.index ?? 0] : [];
  return [message.term, ...snapshot, ...index].some((value) => value >= FAR);
}

function checkedStep(core: Core, input: Input, now: Now): string {
  const { send } = core.step(input, now);
  for (const { message } of send) {
    require(accepted(JSON.parse(JSON.stringify(toSchemaInput(message)))) !==
      null, `the codec must accept every message that a core sends: ${message.kind}`);
  }
  require(Number.isFinite(core.wakeAt(now)), "a core must have a finite wake-up time");
  core.view(now);
  return send[0]?.message.kind ?? "nothing";
}

function runSteps(input: Buffer): string {
  const given = v.safeParse(inputSchema, tryParseJson(input)?.value);
  const { state, steps } = given.success ? given.output : { state: 0, steps: [] };
  const { core, nowMs } = coreIn(state);
  let atMs = nowMs;
  const trace = [core.view(nowOf(atMs)).role];
  for (const step of steps.slice(0, MAX_STEPS)) {
    const message = accepted(step?.message);
    if (step === null || message === null || isFar(message)) continue;
    atMs += step.afterMs % 3_000;
    const sent = checkedStep(core, messageFrom(1 + (step.from % 4), message), nowOf(atMs));
    if (core.wakeAt(nowOf(atMs)) <= atMs) checkedStep(core, { kind: "tick" }, nowOf(atMs));
    trace.push(`${message.kind} ${sent} ${core.view(nowOf(atMs)).role}` as never);
  }
  checkedStep(core, { kind: "tick" }, nowOf(atMs + 5_000));
  return trace.join(", ");
}

export function open(): Target {
  const seed = (state: number, ...steps: readonly (readonly [number, number, Message])[]): Buffer =>
    Buffer.from(
      JSON.stringify({
        state,
        steps: steps.map(([from, afterMs, message]) => ({ from, afterMs, message: toSchemaInput(message) })),
      }),
    );
  const snapshot = { ...baseOf(configurationOf([0, 1, 2]), 9, 4), removed: [], lock: [] };
  return {
    covers: ["src/core/raft/", "src/core/lease/"],
    seeds: [
      seed(
        0,
        [0, 10, preVoteRequest(4, 5, 3)],
        [0, 10, voteRequest(4, 5, 3)],
        [0, 10, appendRequest(4, { prevIndex: 5, prevTerm: 3, commitIndex: 5 })],
      ),
      seed(1, [0, 5, preVoteReply(4, true)], [1, 5, voteReply(4, true, 500)]),
      seed(2, [0, 5, voteReply(4, false)], [1, 5, voteReply(4, true)]),
      seed(
        3,
        [0, 5, appendReply(4, { round: 2, matchIndex: 7 })],
        [1, 5, appendReply(4, { accepted: false, matchIndex: 3 })],
      ),
      seed(
        4,
        [1, 5, handover(4, { lastIndex: logIndex(6), leaseLeftMs: 500, origin: originAt(1_900, SEED) })],
        [0, 5, appendReply(4, { round: 2, matchIndex: 7 })],
      ),
      seed(4, [
        1,
        5,
        { kind: "installSnapshot", term: term(4), round: 3, snapshot, leaseDurationMs: 1_000, holding: logIndex(2) },
      ]),
      seed(0, [
        1,
        5,
        appendRequest(5, { prevIndex: 4, prevTerm: 2, entries: [noop(5, 4), claim(6, 5, 2)], commitIndex: 6 }),
      ]),
    ],
    mutate: mutateJson,
    run(input) {
      try {
        return runSteps(input);
      } catch (error) {
        const fact =
          error instanceof AssertionError ? GROUP_ASSERTIONS.find((each) => error.message.endsWith(each)) : undefined;
        if (fact === undefined) throw error;
        return `broken Raft: ${fact}`;
      }
    },
  };
}
