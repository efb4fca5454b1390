/** Checks that docs/internals/peer-protocol.md matches the message kinds, codes and limits in the code. */
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import * as limits from "../../../src/base/limits.ts";
import { MESSAGE_SCHEMAS } from "../../../src/transport/schemas.ts";
import { PROTOCOL, REFUSAL_CODES } from "../../../src/transport/wire.ts";
import { fromWire } from "../../../src/transport/wire-names.ts";

/** The page, with each paragraph joined into one line. */
const page = readFileSync(new URL("../../../docs/internals/peer-protocol.md", import.meta.url), "utf8").replaceAll(
  /\n(?![\n|])/gu,
  " ",
);
const number = (value: number): string => value.toLocaleString("en-US");

describe("peer protocol documentation", () => {
  it("has a row for every message", () => {
    const rows = [...page.matchAll(/^\| `([a-zA-Z]+)` \|/gm)].map(([, kind]) => kind);
    for (const kind of Object.keys(MESSAGE_SCHEMAS))
      expect(rows.map((row) => fromWire({ kind: row }))).toContainEqual({ kind });
  });

  it("lists every refusal code and the protocol version", () => {
    for (const code of REFUSAL_CODES) expect(page).toContain(`\`${code}\``);
    expect(page).toContain(`This is protocol ${PROTOCOL}.`);
  });

  it.each([
    ["MAX_FRAME_BYTES", `1 to ${number(limits.MAX_FRAME_BYTES)},`],
    ["MAX_HANDSHAKE_FRAME_BYTES", `at most ${number(limits.MAX_HANDSHAKE_FRAME_BYTES)} until the handshake`],
    ["MAX_PEER_CONNECTIONS", `limit of ${limits.MAX_PEER_CONNECTIONS} established connections`],
    [
      "MAX_PEER_PENDING",
      `up to ${limits.MAX_PEER_PENDING} pending connections in addition to ${limits.MAX_PEER_CONNECTIONS} established`,
    ],
    ["PEER_CONNECT_TIMEOUT_MS", `times out after ${limits.PEER_CONNECT_TIMEOUT_MS} ms`],
    ["PEER_HANDSHAKE_TIMEOUT_MS", `together time out after ${limits.PEER_HANDSHAKE_TIMEOUT_MS / 1_000} s.`],
    ["PEER_BACKOFF_MIN_MS", `between ${limits.PEER_BACKOFF_MIN_MS} ms and`],
    ["PEER_BACKOFF_MAX_MS", `doubles with each failure, up to ${limits.PEER_BACKOFF_MAX_MS / 1_000} s`],
    ["PEER_PING_INTERVAL_MS", `every ${limits.PEER_PING_INTERVAL_MS} ms`],
    ["PEER_PING_TIMEOUT_MS", `a pong has been missing for ${limits.PEER_PING_TIMEOUT_MS / 1_000} s`],
    ["MAX_PEER_QUEUE_BYTES", `more than ${limits.MAX_PEER_QUEUE_BYTES / 2 ** 20} MiB`],
    ["TLS_RELOAD_INTERVAL_MS", `every ${limits.TLS_RELOAD_INTERVAL_MS / 1_000} s,`],
    ["MAX_APPEND_ENTRIES", `\`entries\` (up to ${limits.MAX_APPEND_ENTRIES})`],
    ["PROBE_TIMEOUT_MS", `within ${limits.PROBE_TIMEOUT_MS / 1_000} s`],
    ["MAX_MEMBERS", `${limits.MAX_MEMBERS} distinct members in total`],
    ["MAX_LOCK_ROWS", `up to ${limits.MAX_LOCK_ROWS} rows`],
    ["MAX_LOCK_NAME_BYTES", `1 to ${limits.MAX_LOCK_NAME_BYTES} bytes`],
    ["LOCK_BACKPRESSURE_BYTES", `more than ${limits.LOCK_BACKPRESSURE_BYTES / 2 ** 10} KiB are buffered`],
    ["MAX_REMOVED", `\`removed\` (up to ${limits.MAX_REMOVED} IDs)`],
    ["MAX_HISTORY", `\`lock\` field lists up to ${limits.MAX_HISTORY} records`],
    ["MAX_APPEND_CHARACTERS", `one append are limited to ${limits.MAX_APPEND_CHARACTERS / 2 ** 10} KiB of text`],
    ["MAX_VERSION_LENGTH", `up to ${limits.MAX_VERSION_LENGTH} characters`],
    ["MAX_NAME_LENGTH", `up to ${limits.MAX_NAME_LENGTH} characters`],
  ])("states the value of %s", (_name, text) => {
    expect(page).toContain(text);
  });
});
