/** Tests the generation of the chart's schema and README from values.yaml. */
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { readComment, renderReadme, renderSchema, VALUES_FILE } from "../../scripts/docs/chart.ts";

describe("the generated README", () => {
  it("describes every value", () => {
    const table = renderReadme("# a\n<!-- values -->\n", readFileSync(VALUES_FILE, "utf8"));
    const rows = table.split("\n").filter((line) => line.startsWith("| `"));
    expect(rows.length).toBeGreaterThan(50);
    expect(rows.filter((row) => /\|\s*\|$/u.test(row))).toEqual([]);
  });

  const described = renderReadme("# a\n<!-- values -->\n", readFileSync(VALUES_FILE, "utf8"))
    .replaceAll("\\", "")
    .split("\n")
    .filter((line) => line.startsWith("| `"))
    .map((line) => line.split(" | "))
    .map(([name = "", fallback = "", text = ""]) => ({ name, text, isEmpty: /^`(?:""|null)`$/u.test(fallback) }));

  it("says what each value does, instead of pointing to a variable or another value", () => {
    expect(described.filter(({ text }) => /^(?:Sets TENURE_|As for)/u.test(text))).toEqual([]);
  });

  it("says what applies while a value is empty", () => {
    const statesDefault = /If (?:empty|null)|defaults to/iu;
    expect(described.filter(({ isEmpty, text }) => isEmpty && !statesDefault.test(text))).toEqual([]);
  });

  it("gives the same default durations as the sidecar's reference", () => {
    const reference = readFileSync(new URL("../../docs/reference/configuration.md", import.meta.url), "utf8");
    const pairs = described.flatMap(({ isEmpty, text }) => {
      const variable = /Sets (TENURE_\w+)/u.exec(text)?.[1];
      const fallback = reference.split(`| \`${variable}\` | `)[1]?.split(" | ")[0] ?? "";
      return isEmpty ? (fallback.match(/\b\d+[sm]\b/gu) ?? []).map((duration) => ({ text, duration })) : [];
    });
    expect(pairs).not.toEqual([]);
    expect(pairs.filter(({ text, duration }) => !text.includes(` ${duration}`))).toEqual([]);
  });
});

describe("the generator", () => {
  const values = [
    "# About the file.",
    "",
    "# How many.",
    "# @schema {type: integer, minimum: 1}",
    "replicas: 3",
    "image:",
    "  # Where it is.",
    "  repository: a",
    "  # Passed on.",
    "  # @schema {additionalProperties: true}",
    "  more: { b: 1 }",
  ].join("\n");

  it("forbids unknown keys in documented objects, but not in pass-through objects", () => {
    expect(JSON.parse(renderSchema(values))).toMatchObject({
      additionalProperties: false,
      properties: {
        replicas: { type: "integer", minimum: 1, default: 3, description: "How many." },
        image: {
          additionalProperties: false,
          properties: {
            repository: { type: "string", default: "a" },
            more: { type: "object", additionalProperties: true, default: { b: 1 } },
          },
        },
      },
    });
  });

  it("writes a row for each leaf", () => {
    expect(renderReadme("# a\n<!-- values -->\n", values).split("\n").slice(-4, -1)).toEqual([
      "| `replicas` (from 1) | `3` | How many. |",
      '| `image.repository` | `"a"` | Where it is. |',
      '| `image.more` | `{"b":1}` | Passed on. |',
    ]);
  });

  it("uses the last paragraph of a comment, and rejects a @schema that is not an object", () => {
    expect(readComment(" a\n\n b\n c", "x")).toEqual({ description: "b c", added: {} });
    expect(() => readComment(" b\n @schema 3", "x")).toThrow("x: @schema must be an object");
  });

  it("rejects a template without the table marker", () => {
    expect(() => renderReadme("# a\n", values)).toThrow("must appear exactly once");
  });
});
