/** `npm run docs`: writes the reference pages that follow from the code, so that they say what the program does. */
import { readFileSync, writeFileSync } from "node:fs";
import { relative } from "node:path";
import { renderChart } from "./docs/chart.ts";
import { CONFIGURATION_PAGE, renderConfiguration } from "./docs/configuration.ts";
import { UPGRADE_PAGE, withEarlier } from "./docs/deprecations.ts";
import { ERRORS_PAGE, renderErrors } from "./docs/errors.ts";
import { METRICS_PAGE, renderMetrics } from "./docs/metrics.ts";

const ROOT = new URL("..", import.meta.url).pathname;

/** Every generated file, by its path in the project, with its text. */
export function renderAll(): ReadonlyMap<string, string> {
  const pages = [
    [CONFIGURATION_PAGE, renderConfiguration()],
    [ERRORS_PAGE, renderErrors()],
    [METRICS_PAGE, renderMetrics()],
    [UPGRADE_PAGE, withEarlier(readFileSync(UPGRADE_PAGE, "utf8"))],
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
