/** Checks that docs/internals/peer-protocol.md matches the message kinds and codes in the code. */
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { REFUSAL_CODES } from "../../../../src/adapters/transport/wire.ts";
import { MESSAGE_SCHEMAS, fromWire } from "../../../support/codec.ts";

const page = readFileSync(new URL("../../../../docs/internals/peer-protocol.md", import.meta.url), "utf8");

describe("peer protocol documentation", () => {
  it("has a row for every message", () => {
    const rows = [...page.matchAll(/^\| `([a-zA-Z]+)` \|/gm)].map(([, kind]) => kind);
    for (const kind of Object.keys(MESSAGE_SCHEMAS))
      expect(rows.map((row) => fromWire({ kind: row }))).toContainEqual({ kind });
  });

  it("lists every refusal code", () => {
    for (const code of REFUSAL_CODES) expect(page).toContain(`\`${code}\``);
  });
});
