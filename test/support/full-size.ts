/** Some tests are smaller by default. The nightly workflow runs them at their full size. */
export const IS_FULL_SIZE = process.env["TEST_FULL_SIZE"] === "true";

/** The releases to test against: by default, only the oldest and the latest. */
export function sampleOfReleases<T>(releases: readonly T[]): readonly T[] {
  return releases.filter((_, index) => IS_FULL_SIZE || index === 0 || index === releases.length - 1);
}
