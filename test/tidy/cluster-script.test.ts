/** Tests what test/cluster/machine/cluster does when it cannot start a cluster. */
import { spawnSync, type SpawnSyncReturns } from "node:child_process";
import { chmodSync, cpSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { isAllowedInCi } from "../../scripts/test/skips.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { ROOT } from "./support/tree.ts";

const NOBODY = 65_534;

/** Without root, the script can neither start a cluster nor stop one that is running. */
async function withoutRoot(mode: string): Promise<SpawnSyncReturns<string>> {
  const { path, remove } = await createTemporaryDirectory();
  onTestFinished(remove);
  chmodSync(path, 0o777);
  cpSync(join(ROOT, "test", "cluster", "machine"), join(path, "machine"), { recursive: true });
  const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
  const env = { PATH: "/usr/bin:/bin", HOME: path };
  const args = [mode, "--", "printenv", "TEST_CLUSTER_FAULT"];
  return spawnSync(join(path, "machine", "cluster"), args, { ...user, cwd: path, env, encoding: "utf8" });
}

describe.skipIf(process.platform !== "linux")("without root (needs Linux)", () => {
  it("`run` fails with advice, and does not run its command", async () => {
    const { status, stdout, stderr } = await withoutRoot("run");
    expect([status, stdout]).toEqual([1, ""]);
    expect(stderr).toMatch(/only root can start one.*sudo .*TEST_CLUSTER_IMAGE=/su);
  });

  it("`try` runs its command with a reason to skip that CI accepts", async () => {
    const { status, stdout } = await withoutRoot("try");
    expect([status, isAllowedInCi({ name: "a", reason: `needs a cluster: ${stdout.trim()}` })]).toEqual([0, true]);
  });
});
