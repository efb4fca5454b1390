/** The response to a request for more time during a drain, which is the same for all kinds of lock. */
import { TenureError } from "../../base/errors.ts";
import type { FencingToken } from "../../base/types.ts";
import type { Extension } from "../../core/lease/issued-deadline.ts";
import type { ExtensionResponse } from "../../ports/application.ts";
import type { Clock } from "../../ports/clock.ts";

/** Throws `not_holder` if the request was refused. */
export function toExtensionResponse(extension: Extension | null, token: FencingToken, clock: Clock): ExtensionResponse {
  if (extension === null) {
    const problem = `token ${token} is not being drained in this pod, or has run out of time`;
    throw new TenureError("not_holder", `${problem}; stop by the last deadline`);
  }
  const { remainingMs, deadline, drainRemainingMs } = extension;
  return { remainingMs, deadlineMonotonicNs: clock.toMonotonicNs(deadline).toString(), drainRemainingMs };
}
