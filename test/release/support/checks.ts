/** The part of the workflows' tests that the rehearsal runs in its clone, as shell commands. */
import { PART_OF, testFiles } from "../../parts.ts";
import { IS_FULL_SIZE } from "../../support/full-size.ts";

/** Tests of the charts and manifests that depend on the image's name or version, or on the pages' commands. */
const CHART_TESTS = testFiles(["chart/{defaults,documented,generated,image,render}"]);
/** The tests of `npm test` that read a file which `set-version`, `base-images` or `record` writes. */
const FAST_TESTS = testFiles(["{tidy,compat,unit/cli/inject}/**/*"]).filter((file) => PART_OF.get(file) === "fast");
/** These suites test upgrades from the recorded release. */
const UPGRADE_TESTS = testFiles(["chart/released", "integration/{notice,rolling-update,stretched-rollback}"]);

const test = (files: readonly string[]): string => `npm test -- ${files.join(" ")}`;

/** The gate, after `set-owner` has changed files in every directory. */
export const OWNER_CHECKS = ["npm test", test(CHART_TESTS)].join("\n");

/** The full run before the recording. The workflow's checks follow, so this covers only what the recording changes. */
export const EARLY_CHECKS = test(testFiles(["compat/formats"]));

/** The job `test` of the release workflow. */
export function releaseChecks(): string {
  return [
    ...(IS_FULL_SIZE ? ["npm test", test(CHART_TESTS)] : [test([...FAST_TESTS, ...CHART_TESTS])]),
    test(UPGRADE_TESTS),
  ].join("\n");
}
