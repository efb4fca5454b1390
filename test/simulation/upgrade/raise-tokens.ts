/** `tenure raise-tokens` in the black-box simulator. */
import { assert } from "../../../src/base/assert.ts";
import { TenureError } from "../../../src/base/errors.ts";
import { type RaiseResult, raiseTokens } from "../../../src/cli/raise-tokens.ts";
import type { TenureNode } from "../../../src/node/node.ts";
import type { NodeApplication } from "../../../src/node/services/application.ts";
import { NodeOverview } from "../../../src/node/services/overview.ts";
import { unixMs } from "../../../src/ports/wall-clock.ts";
import { CURRENT } from "../black-box/current.ts";
import type { Sidecar } from "../black-box/sidecar.ts";
import { nextYear } from "../faults/token-raises.ts";

/** Never resolves if the sidecar exits first, because the command runs in its container. */
export function raiseTokensIn(sidecar: Sidecar, token: number): Promise<RaiseResult> {
  assert(sidecar.release === CURRENT, "the command reads the state of the current version");
  const { node, application } = sidecar.services;
  const overview = new NodeOverview(node as TenureNode, application as NodeApplication);
  return raiseTokens({
    store: sidecar.openGroupLease(),
    token,
    confirmation: nextYear(unixMs(sidecar.clock)),
    cluster: () => Promise.resolve(overview.cluster()),
    sleep: (durationMs) => new Promise((resolve) => sidecar.after(durationMs, resolve)),
    wallMs: () => unixMs(sidecar.clock),
    onProgress: () => undefined,
  }).catch((error: unknown) => {
    if (!(error instanceof TenureError)) sidecar.fatal(error);
    return { kind: "refused", message: String(error) };
  });
}
