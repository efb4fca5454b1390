/** A directory stores a guarded release so that only current versions read it as released (N13). */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { FileGroupLease } from "../../../../src/adapters/group-lease-store/file.ts";
import { releaseOf } from "../../../../src/node/group-lease/release.ts";
import { createTemporaryDirectory } from "../../../support/temporary-directory.ts";

it.each([
  [0, { isReleased: true, tokenBase: 7 }],
  [10_500, { isReleased: false, tokenBase: 8, durationMs: 16_000 }],
])("a release with an overhang of %i ms is stored as %j", async (overhangMs, stored) => {
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  const store = new FileGroupLease(directory.path);
  const active = {
    groupId: "a".repeat(32),
    tokenBase: 7,
    isReleased: false,
    durationMs: 110_000,
    leader: null,
    holder: null,
  };
  const released = releaseOf(active, { inheritance: { longestLeaseMs: 8_000 }, leaseDurationMs: 2_000, overhangMs });
  await store.write(released, null);
  expect(JSON.parse(await readFile(join(directory.path, "1.json"), "utf8"))).toMatchObject(stored);
  expect((await store.read())?.record).toEqual(released);
});
