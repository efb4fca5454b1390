/**
 * The handshake between two strangers (src/transport/codec.ts, handshake.ts).
 *
 * Promises: what is no hello is `peer_protocol` or `frame_malformed`. If this node accepts a hello, its sender accepts
 * the welcome, and both compute the same group id. A refusal always fits into the longest frame that is read before the
 * handshake.
 */
import { MAX_HANDSHAKE_FRAME_BYTES } from "../../../src/base/limits.ts";
import { memberId } from "../../../src/base/types.ts";
import { decodeAnswer, decodeHello, encode } from "../../../src/transport/codec.ts";
import * as handshake from "../../../src/transport/handshake.ts";
import type { Hello, Refusal, Welcome } from "../../../src/transport/wire.ts";
import { changeJson } from "../engine/json.ts";
import { refusal, require, same, type Target } from "../engine/target.ts";
import { goldenBodies } from "./golden.ts";

const HEADER_BYTES = 4;
const CODES = ["peer_protocol", "frame_malformed"] as const;

/** One that has a group and one that has none, as the golden frames address them. */
const LOCALS: readonly handshake.Introduced[] = [null, "5".repeat(32)].map((groupId) => ({
  group: "app",
  groupId,
  self: { id: memberId("e".repeat(32)), name: "app-1", address: "10.0.0.1:7400" },
  version: "0.1.0",
}));

/** What comes out of a frame that was sent. */
function read<T>(decode: (body: Buffer) => T, frame: Buffer): T {
  require(frame.length - HEADER_BYTES <=
    MAX_HANDSHAKE_FRAME_BYTES, "a frame of the handshake can be read by the other end");
  return decode(frame.subarray(HEADER_BYTES));
}

function greeted(local: handshake.Introduced, hello: Hello): string {
  const objection = handshake.validateHandshake(local, hello, null);
  if (objection !== null) {
    const answer = read(decodeAnswer, encode(handshake.refusalOf(objection)));
    require(answer.kind === "refusal" && answer.code === objection.code, "a refusal says why");
    return objection.code;
  }
  const sender: handshake.Introduced = {
    group: hello.group,
    groupId: hello.groupId,
    self: hello.from,
    version: hello.version,
  };
  const welcome = read(decodeAnswer, encode(handshake.introduce("welcome", local, hello.from.name)));
  require(welcome.kind === "welcome", "a hello without fault gets a welcome");
  require(handshake.validateHandshake(sender, welcome, hello.to) === null, "both ends accept or none");
  require(handshake.agreedGroupId(local, hello) ===
    handshake.agreedGroupId(sender, welcome), "both ends compute the same group id");
  const { version } = hello;
  const again = read(decodeHello, encode(handshake.introduce("hello", sender, hello.to)));
  require(same({ ...again, version }, hello), "a hello is read as it was written, but for this end's revision");
  return handshake.isSelf(local, hello.from)
    ? "itself"
    : `welcome ${handshake.agreedGroupId(local, hello) === null ? "" : "agreed"}`;
}

function answered(local: handshake.Introduced, answer: Welcome | Refusal): string {
  if (answer.kind === "refusal") return `refused ${answer.code}`;
  const objection = handshake.validateHandshake(local, answer, "app-1");
  if (objection === null) return "welcomed";
  read(decodeAnswer, encode(handshake.refusalOf(objection)));
  return `declined ${objection.code}`;
}

function attempt(body: Buffer): string {
  const words = [
    (): string => {
      const hello = decodeHello(body);
      return LOCALS.map((local) => greeted(local, hello)).join(", ");
    },
    (): string => {
      const answer = decodeAnswer(body);
      return LOCALS.map((local) => answered(local, answer)).join(", ");
    },
  ].map((judge) => {
    try {
      return judge();
    } catch (error) {
      return refusal(error, CODES);
    }
  });
  return words.join(" / ");
}

export function open(): Target {
  return {
    covers: ["src/transport/codec.ts", "src/transport/handshake.ts"],
    seeds: goldenBodies(["hello", "answer"]),
    mutate: changeJson,
    run: attempt,
  };
}
