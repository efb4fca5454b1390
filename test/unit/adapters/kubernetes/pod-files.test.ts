/** Tests that the sidecar follows the files with the pod's labels. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { watchPodLabels, POD_LABEL_RELOAD_INTERVAL_MS } from "../../../../src/adapters/kubernetes/pod-files.ts";
import { writeEligibleLabel } from "../../../support/label-volume.ts";
import { createTemporaryDirectory } from "../../../support/temporary-directory.ts";
import { waitFor } from "../../../support/timeout.ts";

/** The periodic reload runs only when the test advances it. */
async function watch(initial: string | null): Promise<{ readonly path: string; readonly values: readonly string[] }> {
  const { path, remove } = await createTemporaryDirectory();
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  if (initial !== null) writeEligibleLabel(path, initial);
  const values: string[] = [];
  const stop = watchPodLabels(
    ({ eligible, promoted }) => values.push(promoted === null ? eligible : `${eligible} ${promoted}`),
    path,
  );
  onTestFinished(async () => {
    stop();
    vi.useRealTimers();
    await remove();
  });
  return { path, values };
}

it("reports the label at once, and each change without waiting for a reload", async () => {
  const { path, values } = await watch("false");
  expect(values).toEqual(["false"]);
  writeEligibleLabel(path, "");
  await waitFor(() => expect(values).toEqual(["false", ""]));
});

it("finds a change that causes no event in the directory", async () => {
  const { path, values } = await watch("");
  writeFileSync(join(path, "..data", "eligible"), "false");
  vi.advanceTimersByTime(POD_LABEL_RELOAD_INTERVAL_MS);
  expect(values).toEqual(["", "false"]);
});

it("keeps the last value if the file disappears", async () => {
  const { path, values } = await watch("false");
  rmSync(join(path, "eligible"));
  vi.advanceTimersByTime(POD_LABEL_RELOAD_INTERVAL_MS);
  expect(values).toEqual(["false"]);
});

it("follows the promotion, and keeps it if that file disappears", async () => {
  const { path, values } = await watch("when-promoted");
  for (const promoted of ["", "true"]) {
    writeEligibleLabel(path, "when-promoted", promoted);
    vi.advanceTimersByTime(POD_LABEL_RELOAD_INTERVAL_MS);
  }

  rmSync(join(path, "promoted"));
  vi.advanceTimersByTime(POD_LABEL_RELOAD_INTERVAL_MS);
  expect(values).toEqual(["when-promoted", "when-promoted ", "when-promoted true"]);
});

it("reports nothing and starts no timer without the file", async () => {
  const { values } = await watch(null);
  expect([values, vi.getTimerCount()]).toEqual([[], 0]);
});
