/** Checks that docs/internals/peer-protocol.md matches the messages and codes in the code. */
import { readFileSync } from "node:fs";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { helloSchema, REFUSAL_CODES, welcomeSchema } from "../../../../src/adapters/transport/wire.ts";
import { MESSAGE_SCHEMAS, toWire } from "../../../support/codec.ts";

const page = readFileSync(new URL("../../../../docs/internals/peer-protocol.md", import.meta.url), "utf8");

const SCHEMAS = { hello: helloSchema, welcome: welcomeSchema, ...MESSAGE_SCHEMAS };
const objectSchema = v.object({ entries: v.record(v.string(), v.object({ type: v.string() })) });
const wireFrame = v.record(v.string(), v.string());

interface Field {
  readonly codeName: string;
  readonly isOptional: boolean;
}

/** The top-level fields in the first table under a message's heading, by their names on the wire. */
function documentedFields(wireKind: string): Record<string, Field> {
  const section = page.split(/^#+ /mu).find((text) => text.startsWith(`\`${wireKind}\`\n`));
  expect(section, `a heading for ${wireKind}`).toBeDefined();
  const table = /^\| Field .*\n.*\n(?<rows>(?:\|.*\n)+)/mu.exec(section ?? "")?.groups?.["rows"] ?? "";

  const fields: Record<string, Field> = {};
  const row = /^\| (?<names>`.*?`) \|(?: `(?<codeName>\w+)` \|| \|)? (?<meaning>\w*)/gmu;
  for (const { groups = {} } of table.matchAll(row)) {
    const isOptional = groups["meaning"] === "Optional" || groups["meaning"] === "Flag";
    for (const [, name = ""] of (groups["names"] ?? "").matchAll(/`(\w+)`/gu))
      fields[name] = { codeName: groups["codeName"] ?? name, isOptional };
  }
  return fields;
}

describe("peer protocol documentation", () => {
  it.each(Object.entries(SCHEMAS))("lists the fields of %s, with their names in the code", (kind, schema) => {
    const { kind: _, ...entries } = v.parse(objectSchema, schema).entries;
    // Each field has its own name as its value, which the translation leaves alone.
    const frame = { kind, ...Object.fromEntries(Object.keys(entries).map((name) => [name, name])) };
    const { kind: wireKind = "", ...codeNames } = v.parse(wireFrame, toWire(frame));

    const expected = Object.entries(codeNames).map(([wireName, codeName]) => [
      wireName,
      { codeName, isOptional: entries[codeName]?.type === "exact_optional" },
    ]);
    expect(documentedFields(wireKind)).toEqual(Object.fromEntries(expected));
  });

  it("lists every refusal code", () => {
    for (const code of REFUSAL_CODES) expect(page).toContain(`\`${code}\``);
  });
});
