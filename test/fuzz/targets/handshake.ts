/**
 * The handshake with an unauthenticated peer (src/adapters/transport/codec.ts, handshake.ts).
 *
 * Invariants: an invalid hello fails with `peer_protocol` or `frame_malformed`. If this node accepts a hello, the
 * sender accepts the welcome, and both compute the same group ID. A refusal always fits in a handshake frame.
 */
import { MAX_HANDSHAKE_FRAME_BYTES } from "../../../src/base/limits.ts";
import { memberId } from "../../../src/base/types.ts";
import { decodeHandshakeResponse, decodeHello } from "../../../src/adapters/transport/codec.ts";
import * as handshake from "../../../src/adapters/transport/handshake.ts";
import type { Hello, Refusal, Welcome } from "../../../src/adapters/transport/wire.ts";
import { mutateJson } from "../engine/json.ts";
import { expectedError, require, same, type Target } from "../engine/target.ts";
import { goldenBodies } from "./golden.ts";
import { encode } from "../../support/codec.ts";

const HEADER_BYTES = 4;
const CODES = ["peer_protocol", "frame_malformed"] as const;

/** A node without a group and one with a group, under the name that the golden frames address. */
const LOCALS: readonly handshake.LocalIdentity[] = [null, "5".repeat(32)].map((groupId) => ({
  group: "app",
  groupId,
  self: { id: memberId("e".repeat(32)), name: "app-1", address: "10.0.0.1:7400" },
  version: "0.1.0",
}));

/** Decodes an encoded frame as the peer would. */
function read<T>(decode: (body: Buffer) => T, frame: Buffer): T {
  require(frame.length - HEADER_BYTES <= MAX_HANDSHAKE_FRAME_BYTES, "a handshake frame must fit the size limit");
  return decode(frame.subarray(HEADER_BYTES));
}

function checkHello(local: handshake.LocalIdentity, hello: Hello): string {
  const rejection = handshake.validateHandshake(local, hello, null);
  if (rejection !== null) {
    const response = read(decodeHandshakeResponse, encode(handshake.createRefusal(rejection)));
    require(response.kind === "refusal" && response.code === rejection.code, "a refusal must carry the error code");
    return rejection.code;
  }
  const sender: handshake.LocalIdentity = {
    group: hello.group,
    groupId: hello.groupId,
    self: hello.from,
    version: hello.version,
  };
  const welcome = read(decodeHandshakeResponse, encode(handshake.createHandshake("welcome", local, hello.from.name)));
  require(welcome.kind === "welcome", "a valid hello must get a welcome");
  require(handshake.validateHandshake(sender, welcome, hello.to) === null, "both ends must accept, or neither");
  require(handshake.agreedGroupId(local, hello) ===
    handshake.agreedGroupId(sender, welcome), "both ends must compute the same group ID");
  const { version } = hello;
  const again = read(decodeHello, encode(handshake.createHandshake("hello", sender, hello.to)));
  require(same({ ...again, version }, hello), "a hello must round-trip, except for the revision");
  return handshake.isSelf(local, hello.from)
    ? "itself"
    : `welcome ${handshake.agreedGroupId(local, hello) === null ? "" : "agreed"}`;
}

function checkResponse(local: handshake.LocalIdentity, response: Welcome | Refusal): string {
  if (response.kind === "refusal") return `refused ${response.code}`;
  const rejection = handshake.validateHandshake(local, response, "app-1");
  if (rejection === null) return "welcomed";
  read(decodeHandshakeResponse, encode(handshake.createRefusal(rejection)));
  return `declined ${rejection.code}`;
}

function attempt(body: Buffer): string {
  const outcomes = [
    (): string => {
      const hello = decodeHello(body);
      return LOCALS.map((local) => checkHello(local, hello)).join(", ");
    },
    (): string => {
      const response = decodeHandshakeResponse(body);
      return LOCALS.map((local) => checkResponse(local, response)).join(", ");
    },
  ].map((check) => {
    try {
      return check();
    } catch (error) {
      return expectedError(error, CODES);
    }
  });
  return outcomes.join(" / ");
}

export function open(): Target {
  return {
    covers: ["src/adapters/transport/codec.ts", "src/adapters/transport/handshake.ts"],
    seeds: goldenBodies(["hello", "answer"]),
    mutate: mutateJson,
    run: attempt,
  };
}
