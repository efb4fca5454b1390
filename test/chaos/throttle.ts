/** Limits the CPU time of a process with cgroup v1 or v2. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const VERSION_1 = "/sys/fs/cgroup/cpu";
const VERSION_2 = "/sys/fs/cgroup";
const PERIOD_US = 100_000;
/** The kernel's minimum quota is 1 ms. */
const MIN_QUOTA_US = 1_000;

export function throttleRoot(): string | null {
  if (existsSync(join(VERSION_1, "cpu.cfs_quota_us"))) return VERSION_1;
  const controllers = join(VERSION_2, "cgroup.controllers");
  return existsSync(controllers) && readFileSync(controllers, "utf8").includes("cpu") ? VERSION_2 : null;
}

export class Throttle {
  readonly #path: string;
  readonly #home: string;

  /**
   * @param name the name of the cgroup, which must start with the run's name so that the cleanup finds it
   * @param share the fraction of one core, at least 0.01
   */
  constructor(name: string, share: number) {
    const quotaUs = Math.max(MIN_QUOTA_US, Math.round(share * PERIOD_US));
    const root = throttleRoot();
    if (root === null) throw new Error("no CPU cgroup is available");
    this.#home = join(root, "cgroup.procs");
    this.#path = join(root, name);
    mkdirSync(this.#path, { recursive: true });
    if (root === VERSION_1) {
      writeFileSync(join(this.#path, "cpu.cfs_period_us"), String(PERIOD_US));
      writeFileSync(join(this.#path, "cpu.cfs_quota_us"), String(quotaUs));
    } else {
      writeFileSync(join(this.#path, "cpu.max"), `${quotaUs} ${PERIOD_US}`);
    }
  }

  starve(pid: number): void {
    writeFileSync(join(this.#path, "cgroup.procs"), String(pid));
  }

  /** Moves the process to the root cgroup. Does nothing if the process has exited. */
  release(pid: number): void {
    try {
      writeFileSync(this.#home, String(pid));
    } catch {
      // The process has exited, which also removed it from the cgroup.
    }
  }

  /** The number of periods in which the cgroup was throttled. */
  get throttledPeriods(): number {
    return Number(/^nr_throttled (\d+)$/mu.exec(readFileSync(join(this.#path, "cpu.stat"), "utf8"))?.[1] ?? 0);
  }

  remove(): void {
    try {
      rmdirSync(this.#path);
    } catch {
      // The cgroup still contains a process. cleanup.ts removes it later.
    }
  }
}
