/**
 * The messages of a session (src/features/locks/session), against a one-pod group in simulated time.
 *
 * An input is a sequence of lines. A line with only a number lets that many milliseconds pass, and an empty line
 * reconnects. Invariants: nothing throws, a token of a lock is granted anew only once, and a closed session leaves no
 * lock or request behind.
 */
import { parseClientMessage } from "../../../src/features/locks/session/codec.ts";
import { TenureError } from "../../../src/base/errors.ts";
import type { ClientMessage, SessionEvent } from "../../../src/features/locks/session/api.ts";
import { LockPods } from "../../integration/support/lock-pods.ts";
import { D } from "../../support/timing.ts";
import { bytesMutator } from "../engine/bytes.ts";
import type { Prng } from "../engine/prng.ts";
import { require, shapeOf, type Target } from "../engine/target.ts";

// oxfmt-ignore
const LINES = [
  "", "1", "3000",
  '{"op":"renew","at":5}',
  ...[1, 2, 3].flatMap((id) => [
    `{"op":"acquire","id":${id},"name":"s/0","at":1}`,
    `{"op":"acquire","id":${id},"name":"s/0","at":1,"try":true}`,
    `{"op":"acquire","id":${id},"name":"s/0","at":1,"token":TOKEN}`,
    `{"op":"share","id":${id},"name":"s","of":2,"at":2}`,
    `{"op":"share","id":${id},"name":"s","of":3,"at":2,"more":false,"held":{"s/0":TOKEN,"__proto__":1}}`,
    `{"op":"share","id":${id},"name":"s","of":2,"at":2,"held":{"s/0":TOKEN}}`,
    `{"op":"release","id":${id}}`,
    `{"op":"release","id":${id},"name":"s/0"}`,
    `{"op":"abandon","id":${id}}`,
  ]),
];

const mutateBytes = bytesMutator(["null", "-1", "1e999", "[]", "{}", '"\\ud800"', '"\\u0000"', "true", "0.5"]);

/** Most mutations insert a valid message, because damaged ones never reach the session. */
function mutate(input: Buffer, prng: Prng, others: readonly Buffer[]): Buffer {
  if (prng.below(4) === 0) return mutateBytes(input, prng, others);
  const lines = input.toString().split("\n").slice(0, 24);
  for (let count = 1 + prng.below(4); count > 0; count -= 1) {
    lines.splice(prng.below(lines.length + 1), prng.below(2), LINES[prng.below(LINES.length)] ?? "");
  }
  return Buffer.from(lines.join("\n"));
}

async function run(input: Buffer): Promise<string> {
  const pods = await LockPods.start(1, { applicationTimeoutMs: 10 * D });
  const outcomes = new Set<string>();
  const granted = new Set<string>();
  let [lastToken, isResuming] = [1, false];
  const onEvent = (event: SessionEvent): void => {
    outcomes.add("code" in event ? event.code : event.event);
    if (event.event !== "granted") return;
    const key = `${event.name} ${event.token}`;
    require(isResuming || !granted.has(key), "a token is granted again only to a request that resumes it");
    granted.add(key);
    lastToken = event.token;
  };
  let session = pods.locks(0).openSession("fuzz", onEvent);
  for (const line of input.toString().split("\n")) {
    if (line === "") {
      session.close();
      session = pods.locks(0).openSession("fuzz", onEvent);
    } else if (/^\d{1,4}$/u.test(line)) await pods.world.run(Number(line));
    else {
      const message = parseClientMessage(line.replaceAll("TOKEN", String(lastToken)));
      if (message instanceof TenureError) return `${message.code}: ${shapeOf(message.message)}`;
      isResuming = resumes(message);
      session.receive([message]);
      isResuming = false;
    }
  }
  session.close();
  await pods.world.run(5 * D);
  const { held, waiting } = pods.locks(0).list();
  require(held.length === 0 && waiting.length === 0, "a closed session leaves nothing behind");
  return [...outcomes].toSorted().join(" ");
}

function resumes(message: ClientMessage): boolean {
  return message.op === "share" ? message.held !== undefined : message.op === "acquire" && message.token !== undefined;
}

export function open(): Target {
  const seed = (...indexes: readonly number[]): Buffer => Buffer.from(indexes.map((index) => LINES[index]).join("\n"));
  return {
    covers: ["src/features/locks/session/codec.ts", "src/features/locks/session"],
    seeds: [seed(4, 13, 1, 3, 0, 6, 10, 1), seed(7, 2, 3, 2, 3, 0, 9, 11, 12)],
    mutate,
    sample: 40,
    run,
  };
}
