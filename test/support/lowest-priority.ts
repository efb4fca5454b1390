/**
 * Leaves the CPU to tests that measure time. The worker lowers its own priority once it is running, because on a busy
 * machine a process that starts at the lowest priority misses vitest's deadline for starting.
 */
import { writeFileSync } from "node:fs";
import { constants, setPriority } from "node:os";

setPriority(constants.priority.PRIORITY_LOW);

// See scripts/test/background.ts.
const cgroup = process.env["TEST_BACKGROUND_CGROUP"];
if (cgroup !== undefined) writeFileSync(`${cgroup}/cgroup.procs`, String(process.pid));
