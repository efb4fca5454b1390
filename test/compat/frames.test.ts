/** The last release and the source understand each other's frames, and older releases are refused. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { HEADER_BYTES } from "../../src/adapters/transport/frame.ts";
import { createHandshake, validateHandshake } from "../../src/adapters/transport/handshake.ts";
import { LAST_RELEASE as LAST } from "../simulation/upgrade/releases.ts";
import { encode } from "../support/codec.ts";
import { DECODERS, goldenFrames, messageOf, readFrames } from "../support/golden-frames.ts";
import { releasedPath } from "../support/last-release.ts";
import { peerAt } from "../support/transport-recorder.ts";

const RELEASED_FRAMES = readFrames(readFileSync(releasedPath("frames.json"), "utf8"));

it.each(goldenFrames().filter(({ by }) => by === "dialler"))("the last release decodes $what", (frame) => {
  expect(() => LAST.decodeDiallerFrame(encode(messageOf(frame)).subarray(HEADER_BYTES))).not.toThrow();
});

it.each(RELEASED_FRAMES)("the source decodes the last release's $what", ({ by, body }) => {
  expect(() => DECODERS[by](Buffer.from(body))).not.toThrow();
});

it.each([
  ["0.1.0", "peer_protocol"],
  ["0.18.0 r10", "peer_protocol"],
  ["0.20.0 r11", undefined],
  ["9.0.0 r12", undefined],
])("a peer of version %s gets the refusal %s", (version, code) => {
  const local = { group: "app", groupId: null, self: peerAt("app-0", 1), version: "0.20.0" };
  const hello = { ...createHandshake("hello", { ...local, self: peerAt("app-1", 2) }, "app-0"), version };
  expect(validateHandshake(local, hello, null)?.code).toBe(code);
});
