/**
 * A cgroup with a low CPU weight for the tests in simulated time (test/support/lowest-priority.ts).
 *
 * A nice value ranks a process only within its cgroup or session. Each member of the test cluster has its own cgroup,
 * so these tests would otherwise get as much CPU time as a whole node.
 */
import { mkdirSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** About the weight of two processes at the lowest priority. The default is 1024. */
const SHARES = 32;

/** Does nothing without root or cgroup v1, because the test cluster needs both as well. */
export function createBackgroundCgroup(): void {
  const cgroup = `/sys/fs/cgroup/cpu/tenure-background-${process.pid}`;
  try {
    mkdirSync(cgroup);
  } catch {
    return;
  }
  writeFileSync(join(cgroup, "cpu.shares"), String(SHARES));
  process.env["TEST_BACKGROUND_CGROUP"] = cgroup;
  process.once("exit", () => {
    try {
      rmdirSync(cgroup);
    } catch {
      // After an interruption, a worker may still be exiting. An empty cgroup does no harm.
    }
  });
}
