/** How simulated clients read the deadlines in the sidecar's responses. */
import { TenureError } from "../../../src/base/errors.ts";
import { type HolderMs, holderMs } from "../../../src/base/types.ts";
import type { ExtensionResponse } from "../../../src/ports/application.ts";
import type { NodeProcess } from "../engine/node-process.ts";

const NS_PER_MS = 1e6;

export function deadlineOnHolderClock(deadlineMonotonicNs: string, { clock }: NodeProcess): HolderMs {
  return holderMs(clock.holder() + (Number(deadlineMonotonicNs) / NS_PER_MS - clock.monotonic()));
}

/** Returns the new deadline, or null if the sidecar refuses the request. */
export function requestExtension(sidecar: NodeProcess, send: () => ExtensionResponse): HolderMs | null {
  try {
    return deadlineOnHolderClock(send().deadlineMonotonicNs, sidecar);
  } catch (error) {
    if (error instanceof TenureError && error.code === "not_holder") return null;
    throw error;
  }
}
