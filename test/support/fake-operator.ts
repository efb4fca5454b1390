/** An `Operator` over the fakes of one pod, which behaves as if that pod were the whole group. */
import { TenureError } from "../../src/base/errors.ts";
import type { Application } from "../../src/ports/application.ts";
import type { NamedLocks } from "../../src/features/locks/api.ts";
import type { Operator } from "../../src/features/operator/api.ts";

export function createFakeOperator(application: Application, locks: NamedLocks): Operator {
  return {
    async locks(prefix) {
      const { group, self, held } = locks.list();
      const details = { pod: self, heldMs: 0, draining: false, keptMs: 0, waiters: 0, longestWaitMs: null };
      const matching = held.filter(({ name }) => name.startsWith(prefix));
      return { group, self, locks: matching.map((hold) => ({ ...hold, ...details })), unavailable: [] };
    },
    async revoke(name, token) {
      const { self, held } = locks.list();
      const hold = held.find((each) => each.name === name);
      if (hold === undefined) throw new TenureError("not_holder", `no process holds the lock "${name}"`);
      locks.resign(name, hold.client, token, 0);
      return { revoked: true, ...hold, pod: self };
    },
    async forgetJob(name) {
      // Fails like the other commands if the fake is broken or shutting down.
      await application.setEligible(application.eligible());
      if (name !== "nightly-report") throw new TenureError("job_not_found", `no job is named "${name}"`);
    },
    async transfer(to) {
      await application.transfer(to);
      return { released: true, from: application.status().self };
    },
  };
}
