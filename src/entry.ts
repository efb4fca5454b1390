/** What the entry points of the sidecar and of the commands have in common. */
import { messageOf, TenureError } from "./base/errors.ts";

export const EXIT_FAILURE = 1;
const MIN_NODE_VERSION = 26;

/** An error that `main` throws has occurred before any logger was created. */
export function runProgram(main: (args: readonly string[]) => Promise<void>): void {
  requireSupportedNode();
  main(process.argv.slice(2)).catch((error: unknown) => {
    process.stderr.write(`tenure: ${error instanceof TenureError ? error.code : "internal"}: ${messageOf(error)}\n`);
    process.exit(EXIT_FAILURE);
  });
}

/** An installed command runs on the user's Node.js, and npm only warns if that is too old. */
function requireSupportedNode(): void {
  const { node } = process.versions;
  if (Number.parseInt(node, 10) >= MIN_NODE_VERSION) return;
  process.stderr.write(`tenure requires Node.js ${MIN_NODE_VERSION} or later, but this is ${node}. Upgrade Node.js.\n`);
  process.exit(EXIT_FAILURE);
}
