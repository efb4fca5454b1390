/** Tests the cells of support/situations.ts that need no cluster. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe } from "vitest";
import { needs } from "../support/chart/helm.ts";
import { testSituations } from "./support/situation-tests.ts";

describe("a new installation with", () => {
  needs("helm", "kustomize");
  const directory = mkdtempSync(join(tmpdir(), "tenure-situations-"));
  afterAll(() => rmSync(directory, { recursive: true }));

  testSituations(false, () => Promise.resolve({ directory, namespace: "default" }));
});
