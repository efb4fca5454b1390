/**
 * Pastes each block of chart values in the manual where the paragraph before it says. Helm would silently ignore a
 * block at the wrong level, and keep only the last of two equal keys.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { pathOf } from "../../scripts/tools.ts";
import { at as locate, filesOf, readTree } from "../tidy/support/tree.ts";
import { findingsOf, GROUP, injected, workload } from "../support/chart/inject-manifests.ts";
import { createChart, printedValues, replaceValues } from "./support/created-chart.ts";
import { CHART, needs, render } from "../support/chart/helm.ts";
import { recipe } from "../support/chart/recipes.ts";

const BLOCK = /(?<intro>(?:^.+\n)+)\n(?:<!--.*-->\n)*```ya?ml\n(?<code>[^]*?)^```/gmu;
const TOP_KEYS = new Set(["tenure", ...Object.keys(parse(readFileSync(join(CHART, "values.yaml"), "utf8")) as object)]);

/** The phrases with which the manual says where a block goes. */
const PLACES = {
  appended: /own `values\.yaml`.* append this block/u,
  nested: /`(?<path>tenure(?:\.\w+)*)` in (?:a dependency|your chart's)/u,
  standalone: /standalone chart with `-f`/u,
  injection: /with `--values`/u,
};

const blocks = filesOf(readTree(), /\.md$/u).flatMap(([page, text]) =>
  [...text.matchAll(BLOCK)].map(({ index, groups }) => ({
    where: locate(page, text, index),
    intro: groups?.["intro"]?.replaceAll("\n", " ") ?? "",
    code: groups?.["code"] ?? "",
  })),
);
const blocksFor = (place: keyof typeof PLACES): typeof blocks =>
  blocks.filter(({ intro }) => PLACES[place].test(intro));

function isValues(code: string): boolean {
  const keys = code.match(/^\w+(?=:)/gmu) ?? [];
  return keys.length > 0 && keys.every((key) => TOP_KEYS.has(key));
}

/** Inserts the text as a reader would: below the line of the path's last key, after adding any missing key. */
function paste(values: string, path: string, code: string): string {
  const lines = values.split("\n");
  let position = 0;
  let indent = "";
  for (const key of path.split(".")) {
    const rest = lines.slice(position);
    const end = rest.findIndex((line) => line !== "" && !line.startsWith(indent));
    const found = rest.slice(0, end === -1 ? undefined : end).findIndex((line) => line.startsWith(`${indent}${key}:`));
    if (found === -1) lines.splice(position, 0, `${indent}${key}:`);
    position += Math.max(found, 0) + 1;
    indent += "  ";
  }
  return lines.toSpliced(position, 0, code.replaceAll(/^(?=.)/gmu, indent)).join("\n");
}

describe("a block of values in the manual", () => {
  needs("helm");
  const directory = mkdtempSync(join(tmpdir(), "tenure-blocks-"));
  afterAll(() => rmSync(directory, { recursive: true }));
  let created: string | undefined;

  function renderDependency(block: string): string {
    created ??= createChart(directory);
    replaceValues(created, block);
    return render({ chart: created }).text;
  }

  it("says where it goes", () => {
    const placeless = blocks.filter(({ intro }) => !Object.values(PLACES).some((place) => place.test(intro)));
    expect(placeless.filter(({ code }) => isValues(code)).map(({ where }) => where)).toEqual([]);
  });

  it("begins with the dependency's key only if it is the whole block, because a second would replace the first", () => {
    const whole = blocks.filter(({ code }) => /^tenure:/mu.test(code)).map(({ code }) => code);
    expect(whole).toEqual([printedValues()]);
    expect(blocksFor("appended").map(({ code }) => code)).toEqual([printedValues()]);
  });

  it.each(blocksFor("nested"))("adds to the installation page's block: $where", ({ intro, code }) => {
    const path = PLACES.nested.exec(intro)?.groups?.["path"] ?? "";
    // The values of the alerts have an effect only once those are enabled.
    const monitoring = path.startsWith("tenure.monitoring.")
      ? recipe("monitoring", "docs/operations/production.md")
      : "";
    const before = paste(printedValues(), "tenure", monitoring);
    const after = paste(before, path, code);
    // The parser throws if a key is repeated.
    expect(parse(after)).toMatchObject(parse(before) as object);
    expect(renderDependency(after)).not.toBe(renderDependency(before));
  });

  it.each(blocksFor("standalone"))("changes the standalone chart: $where", ({ code }) => {
    expect(render({ values: parse(code) }).text).not.toBe(render().text);
  });

  it.each(blocksFor("injection"))("changes the output of tenure inject: $where", async ({ code }) => {
    const file = join(directory, "injection.yaml");
    writeFileSync(file, code);
    const env = { HELM_BIN: pathOf("helm"), HOME: directory };
    const { output, report } = await injected([workload()], [...GROUP, `--values=${file}`], env);
    expect(findingsOf(report)).not.toContain("unused-values");
    expect(output.objects).not.toEqual((await injected([workload()], GROUP)).output.objects);
  });
});
