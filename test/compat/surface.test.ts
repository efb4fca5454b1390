/**
 * Checks that the public interface of the last release still works: routes and fields, settings, flags, commands
 * and exit statuses, metrics and labels, error codes, chart values and templates, and client functions.
 */
import { readFileSync } from "node:fs";
import { beforeEach, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { brokenFacts, type Surface, surfaceOf } from "../../scripts/release/surface.ts";
import { createAllMetrics } from "../support/all-metrics.ts";
import { RELEASED_VERSION, releasedPath } from "../support/last-release.ts";
import { nodeSample } from "../support/node-sample.ts";
import { suspendCommandTimers } from "../support/run-command.ts";
import { watchOptions } from "../support/watch-options.ts";
import { readTree } from "../tidy/support/tree.ts";
import { isAccepted } from "./support/accepted.ts";

const RECORDED = JSON.parse(readFileSync(releasedPath("surface.json"), "utf8")) as [subject: string, value: string][];
const BREAKS = ((parse(readFileSync(releasedPath("breaks.yaml"), "utf8")) ?? []) as { facts: string }[]).map(
  ({ facts }) => new RegExp(facts, "u"),
);
/** `npm run set-owner` replaces a default that no registry had with the published image. */
const PUBLISHED_IMAGE = /^chart value image\.repository by default: tenure, now ghcr\.io\/[\w-]+\/tenure$/u;

/** The documented interface, plus the metrics. */
function currentSurface(): Surface {
  const metrics = createAllMetrics({
    sample: nodeSample,
    ready: () => true,
    version: "",
    alerting: watchOptions(),
  });
  return new Map([
    ...surfaceOf(readTree()),
    ...metrics
      .describe()
      .map(({ name, type, labels }) => [`metric ${name}`, `${type} {${labels.join(", ")}}`] as const),
  ]);
}

async function brokenOf(now: Surface): Promise<readonly string[]> {
  const toCompare = new Map<string, string>();
  const broken: string[] = [];
  for (const [subject, value] of RECORDED) {
    const accepted = await isAccepted(subject, value);
    if (accepted === null) toCompare.set(subject, value);
    else if (!accepted) broken.push(`${subject}: is rejected`);
  }
  return [...broken, ...brokenFacts(toCompare, now)];
}

describe("the released interface", () => {
  const now = currentSurface();

  beforeEach(suspendCommandTimers);

  it(`of ${RELEASED_VERSION} is still supported, apart from the listed breaks`, async () => {
    const broken = await brokenOf(now);
    expect(broken.filter((fact) => ![...BREAKS, PUBLISHED_IMAGE].some((facts) => facts.test(fact)))).toEqual([]);
  });

  it("would be recorded without a fact that the current version rejects", async () => {
    const rejected: string[] = [];
    for (const [subject, value] of now) if ((await isAccepted(subject, value)) === false) rejected.push(subject);
    expect(rejected).toEqual([]);
  });

  it("has no unused entry in the list of breaks", async () => {
    const broken = await brokenOf(now);
    expect(BREAKS.filter((facts) => !broken.some((fact) => facts.test(fact)))).toEqual([]);
  });

  it("is that of the latest final version that the changelog has dated, if there is one", () => {
    const changelog = readFileSync(new URL("../../CHANGELOG.md", import.meta.url), "utf8");
    const [, dated = RELEASED_VERSION] = /^## (\d+\.\d+\.\d+) - \d{4}-/mu.exec(changelog) ?? [];
    expect(RELEASED_VERSION).toBe(dated);
  });
});
