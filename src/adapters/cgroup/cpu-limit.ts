/** Reads this process's CPU limit from its control group. Node.js reports that limit only in whole cores. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";

const MILLICORES_PER_CORE = 1_000;

/**
 * Returns Infinity if there is no limit, or if none can be read. The limit can change while the process runs.
 *
 * @param root the root of the file system
 */
export function readCpuLimitMillicores(root = "/"): number {
  const read = (...parts: readonly string[]): string => {
    try {
      return readFileSync(join(root, ...parts), "utf8");
    } catch {
      return "";
    }
  };

  // A host that has both versions uses version 1 for the controllers that it lists.
  const groups = read("proc/self/cgroup");
  const version1 = /^\d+:(?:[^:]*,)?cpu(?:,[^:]*)?:(?<path>\/.*)$/mu.exec(groups)?.groups?.["path"];
  const version2 = /^0::(?<path>\/.*)$/mu.exec(groups)?.groups?.["path"];
  const quotaAndPeriodOf = (path: string): readonly string[] =>
    version1 === undefined
      ? read("sys/fs/cgroup", path, "cpu.max").split(" ")
      : ["cpu.cfs_quota_us", "cpu.cfs_period_us"].map((file) => read("sys/fs/cgroup/cpu", path, file));

  // The limits of the ancestors apply too. A container may have its own group mounted in place of the topmost one.
  const limits = withAncestors(version1 ?? version2 ?? "/").map((path) => {
    const [quota, period] = quotaAndPeriodOf(path);
    return (MILLICORES_PER_CORE * Number(quota)) / Number(period);
  });
  // A group without a limit has the quota -1 or "max".
  return Math.min(...limits.filter((limit) => limit > 0));
}

function withAncestors(path: string): readonly string[] {
  return path === "/" ? [path] : [path, ...withAncestors(dirname(path))];
}
