/**
 * Leaves the CPU to tests that measure time. The worker lowers its own priority once it is running, because on a busy
 * machine a process that starts at the lowest priority misses vitest's deadline for starting.
 */
import { constants, setPriority } from "node:os";

setPriority(constants.priority.PRIORITY_LOW);
