/** The schemas discard unknown fields, and the simulated network does not use them. */
import * as v from "valibot";
import { expect, it } from "vitest";
import { lockReportSchema, lockTableChunkSchema } from "../../../src/transport/lock-schemas.ts";
import { goldenFrames } from "../../support/golden-frames.ts";

const sample = (kind: string) => goldenFrames().find(({ value }) => value.kind === kind)?.value;

it("a report preserves the retention of a lock", () => {
  const row = { name: "report", token: 7, held: true, renewed: true, keepMs: 0, waitedMs: null, looks: false };
  const rows = [{ ...row, retained: true }];
  expect(v.parse(lockReportSchema, { ...sample("lockAsk"), rows }).rows).toEqual(rows);
});

it("a table chunk preserves the retention of a lock", () => {
  const rows = [{ name: "report", holder: { peer: 0, token: 7, retained: true }, kept: null, waiting: [] }];
  expect(v.parse(lockTableChunkSchema, { ...sample("lockTable"), rows }).rows).toEqual(rows);
});
