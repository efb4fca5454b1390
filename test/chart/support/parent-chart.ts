/** Builds a chart that depends on tenure, like `helm dependency build`, but without writing into the repository. */
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll } from "vitest";
import { CHART, ROOT } from "../../support/chart/helm.ts";

/** Provides a copy of the chart at this path of the repository to the enclosing suite. */
export function parentChart(path: string): () => string {
  let directory = "";
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "tenure-parent-"));
    cpSync(join(ROOT, path), directory, { recursive: true });
    cpSync(CHART, join(directory, "charts", "tenure"), { recursive: true });
  });
  afterAll(() => {
    rmSync(directory, { recursive: true });
  });
  return () => directory;
}
