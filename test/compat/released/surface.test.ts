/**
 * What a released version promised still holds: routes and fields, settings, flags, commands and their exit statuses,
 * metrics and labels, error codes, values and templates of the chart, functions of the clients.
 */
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { brokenFacts, type Surface, surfaceOf } from "../../../scripts/surface.ts";
import { legacyMetrics } from "../../../src/compat/metrics.ts";
import { EVENTS } from "../../../src/compat/deprecations.ts";
import { createMetrics } from "../../../src/ops/metrics.ts";
import { nodeSample } from "../../support/node-sample.ts";
import { watchOptions } from "../../support/watch-options.ts";
import { readTree } from "../../tidy/support/tree.ts";
import { CORRECTIONS } from "./support/corrections.ts";
import { isTaken } from "./support/taken.ts";
import { VERSIONS } from "./support/versions.ts";

function factsOf(version: string): Surface {
  const text = readFileSync(new URL(`${version}/surface.json`, import.meta.url), "utf8");
  return new Map(Object.entries(JSON.parse(text) as Record<string, string>));
}

/** The pages, and what is kept for those who came before them. */
function today(): Surface {
  const metrics = createMetrics({
    sample: nodeSample,
    ready: () => true,
    version: "",
    watch: watchOptions(),
    more: legacyMetrics(null),
  });
  return new Map([
    ...surfaceOf(readTree()),
    ...metrics
      .describe()
      .map(({ name, type, labels }) => [`metric ${name}`, `${type} {${labels.join(", ")}}`] as const),
    ...Object.values(EVENTS).map((name) => [`log event ${name}`, ""] as const),
  ]);
}

async function brokenOf(version: string, now: Surface): Promise<readonly string[]> {
  const toCompare = new Map<string, string>();
  const broken: string[] = [];
  for (const [subject, value] of factsOf(version)) {
    const taken = await isTaken(subject, value);
    if (taken === null) toCompare.set(subject, value);
    else if (!taken) broken.push(`${subject}: is refused`);
  }
  return [...broken, ...brokenFacts(toCompare, now)];
}

describe("what was released", () => {
  const now = today();

  it.each(VERSIONS)("with %s still holds", async (version) => {
    const broken = await brokenOf(version, now);
    expect(broken.filter((fact) => !CORRECTIONS.some(({ facts }) => facts.test(fact)))).toEqual([]);
  });

  it("was corrected only where a correction is listed", async () => {
    const broken = (await Promise.all(VERSIONS.map((version) => brokenOf(version, now)))).flat();
    expect(CORRECTIONS.filter(({ facts }) => !broken.some((fact) => facts.test(fact)))).toEqual([]);
  });
});
