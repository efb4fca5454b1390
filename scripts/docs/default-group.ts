/** Renders the chart's default group for `tenure inject`, which must work without Helm. */
import { join } from "node:path";
import { renderGroup } from "../../src/cli/inject/chart.ts";
import { pathOf } from "../tools.ts";

const ROOT = join(import.meta.dirname, "..", "..");

export const DEFAULT_GROUP_FILE = join(ROOT, "src", "cli", "inject", "default-group.json");

/** Requires Helm. */
export function renderDefaultGroup(): string {
  const objects = renderGroup({ helm: pathOf("helm"), chart: join(ROOT, "charts", "tenure"), env: process.env });
  return `${JSON.stringify(objects, null, 2)}\n`;
}
