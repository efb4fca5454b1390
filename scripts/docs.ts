/** `npm run docs`: regenerates the reference pages that are derived from the source code. */
import { readFileSync, writeFileSync } from "node:fs";
import { relative } from "node:path";
import { renderChart } from "./docs/chart.ts";
import { CONFIGURATION_PAGE, renderConfiguration } from "./docs/configuration.ts";
import { UPGRADE_PAGE, withDeprecations } from "./docs/deprecations.ts";
import { ERRORS_PAGE, renderErrors } from "./docs/errors.ts";
import { LIMITS_PAGE, renderLimits } from "./docs/limits.ts";
import { METRICS_PAGE, renderMetrics } from "./docs/metrics.ts";

const ROOT = new URL("..", import.meta.url).pathname;

/** Returns the contents of every generated file, keyed by its path in the repository. */
export function renderAll(): ReadonlyMap<string, string> {
  const pages = [
    [CONFIGURATION_PAGE, renderConfiguration()],
    [ERRORS_PAGE, renderErrors()],
    [LIMITS_PAGE, renderLimits()],
    [METRICS_PAGE, renderMetrics()],
    [UPGRADE_PAGE, withDeprecations(readFileSync(UPGRADE_PAGE, "utf8"))],
    ...renderChart(),
  ] as const;
  return new Map(pages.map(([path, text]) => [relative(ROOT, path), text]));
}

if (import.meta.main) {
  for (const [path, text] of renderAll()) {
    if (readFileSync(`${ROOT}${path}`, "utf8") === text) continue;
    writeFileSync(`${ROOT}${path}`, text);
    console.log(`wrote ${path}`);
  }
}
