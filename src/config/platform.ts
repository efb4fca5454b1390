/** The sidecar relies on Linux for its clocks and for the lock on its data directory. */

/** Returns the error message for a platform on which the sidecar cannot run, or null if it can. */
export function platformProblem(platform: string): string | null {
  if (platform === "linux") return null;
  return (
    `the sidecar requires Linux, but this is ${platform}. Use Docker Compose (examples/compose), WSL 2 or a Linux ` +
    "virtual machine; see docs/getting-started/local-development.md"
  );
}
