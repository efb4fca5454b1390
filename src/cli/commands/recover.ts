/** The commands `recover` and `raise-tokens`, whose rules are in ../recover.ts and ../raise-tokens.ts. */
import { hostname } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { openGroupLease } from "../../adapters/group-lease-store/open.ts";
import type { Environment } from "../../config/environment.ts";
import { readSettings } from "../../config/read-settings.ts";
import { callSidecar } from "../client.ts";
import { renderConfigErrors } from "../config-errors.ts";
import { printable } from "../format.ts";
import { EXIT, print } from "../output.ts";
import type { RecoverOptions, RecoverResult } from "../recover.ts";

/** Accesses the group lease directly, so that the lock API offers the application no way to release a group. */
export async function withGroupLease(
  env: Environment,
  command: (options: Omit<RecoverOptions, "confirmation">) => Promise<RecoverResult>,
): Promise<number> {
  const result = readSettings(env, hostname());
  if (result.kind === "faults") {
    console.error(`tenure: this command needs the sidecar's environment\n${renderConfigErrors(result.faults)}`);
    return EXIT.usage;
  }

  const store = await openGroupLease(result.settings.groupLease, result.settings.group);
  const { kind, message } = await command({
    store,
    cluster: () => callSidecar(env, "/cluster"),
    sleep: delay,
    onProgress: console.error,
  }).finally(() => store.close());

  if (kind === "released") return print(message);
  console.error(message.split("\n").map(printable).join("\n"));
  return kind === "refused" ? EXIT.failure : EXIT.usage;
}
