/** Some tests are smaller by default. The nightly workflow runs them at their full size. */
export const IS_FULL_SIZE = process.env["TEST_FULL_SIZE"] === "true";
