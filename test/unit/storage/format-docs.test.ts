/** Checks that docs/internals/disk-format.md matches the limits in the code. */
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import * as limits from "../../../src/base/limits.ts";
import { FILE_HEADER_BYTES, RECORD_HEADER_BYTES } from "../../../src/storage/wal-format.ts";

/** The page, with each paragraph joined into one line. */
const page = readFileSync(new URL("../../../docs/internals/disk-format.md", import.meta.url), "utf8").replaceAll(
  /\n(?![\n|])/gu,
  " ",
);
const MIB = 2 ** 20;

describe("disk format documentation", () => {
  it.each([
    ["WAL_REWRITE_BYTES", `would take it beyond ${limits.WAL_REWRITE_BYTES / MIB} MiB`],
    ["WAL_REWRITE_FACTOR", `beyond ${["", "one", "two", "three", "four"][limits.WAL_REWRITE_FACTOR]} times its size`],
    ["MAX_WAL_RECORD_BYTES", `at most ${limits.MAX_WAL_RECORD_BYTES / MIB} MiB |`],
    ["MAX_REMOVED", `\`removed\` (up to ${limits.MAX_REMOVED} ids`],
    ["MAX_HISTORY", `\`lock\` (up to ${limits.MAX_HISTORY} of`],
    ["MAX_MEMBERS", `are at most ${limits.MAX_MEMBERS} together`],
    ["FILE_HEADER_BYTES", `begins with ${FILE_HEADER_BYTES} bytes`],
    ["RECORD_HEADER_BYTES", `fewer than ${RECORD_HEADER_BYTES} bytes are left`],
  ])("states the value of %s", (_name, text) => {
    expect(page).toContain(text);
  });
});
