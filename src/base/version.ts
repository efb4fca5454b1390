/** The version of this build. */

/** Defined by the bundler. */
declare const TENURE_VERSION: string | undefined;

export const VERSION = typeof TENURE_VERSION === "string" ? TENURE_VERSION : "0.0.0-dev";
