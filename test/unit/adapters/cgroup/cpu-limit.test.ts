import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { readCpuLimitMillicores } from "../../../../src/adapters/cgroup/cpu-limit.ts";
import { createTemporaryDirectory } from "../../../support/temporary-directory.ts";

const VERSION_1 = "5:cpuset:/other\n4:cpu,cpuacct:/pods/app\n0::/other\n";

const version1 = (path: string, quotaUs: number) => ({
  [`cpu/${path}/cpu.cfs_quota_us`]: `${quotaUs}\n`,
  [`cpu/${path}/cpu.cfs_period_us`]: "100000\n",
});

it.each([
  ["a container with version 2", "0::/\n", { "cpu.max": "10000 100000\n" }, 100],
  ["a container with version 2 and another period", "0::/\n", { "cpu.max": "5000 20000\n" }, 250],
  ["an unlimited container with version 2", "0::/\n", { "cpu.max": "max 100000\n" }, Infinity],
  ["a host with version 2", "0::/a/b\n", { "a/b/cpu.max": "max 100000\n", "a/cpu.max": "20000 100000\n" }, 200],
  ["a container with version 1", VERSION_1, version1(".", 10_000), 100],
  ["an unlimited container with version 1", VERSION_1, version1(".", -1), Infinity],
  ["a host with version 1", VERSION_1, { ...version1("pods/app", 15_000), ...version1("pods", 50_000) }, 150],
  ["a system without control groups", null, {}, Infinity],
])("reads the CPU limit of %s", async (_, groups, files, millicores) => {
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  const write = async (path: string, text: string): Promise<void> => {
    await mkdir(dirname(join(directory.path, path)), { recursive: true });
    await writeFile(join(directory.path, path), text);
  };

  if (groups !== null) await write("proc/self/cgroup", groups);
  for (const [path, text] of Object.entries(files)) await write(`sys/fs/cgroup/${path}`, text);
  expect(readCpuLimitMillicores(directory.path)).toBe(millicores);
});
