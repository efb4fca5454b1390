/** Runs go vet on the packages whose dependencies take minutes to compile. go-static.test.ts checks the others. */
import { expect, it } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { HANG_TIMEOUT_MS } from "../support/timeout.ts";
import { goPackages, hasLargeDependencies, vet } from "./static-checks.ts";

// With an empty build cache, a slow machine needs more than the usual limit.
it("go vet finds nothing in the packages with large dependencies", { timeout: 3 * HANG_TIMEOUT_MS }, (context) => {
  const missing = missingProgram(["git", "go"]);
  context.skip(missing !== null, `needs ${missing}`);
  const packages = goPackages().filter((directory) => hasLargeDependencies(directory));
  expect(packages).toContain("clients/go/controller");
  expect(packages.map((directory) => vet(directory)).join("")).toBe("");
});
