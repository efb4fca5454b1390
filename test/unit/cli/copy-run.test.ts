/** `copy-run` copies tenure-run to a volume. */
import { mkdir, readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { copyRun } from "../../../src/cli/copy-run.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../support/temporary-directory.ts";

describe("copy-run", () => {
  let temporary: TemporaryDirectory;
  const path = (name: string): string => join(temporary.path, name);

  beforeEach(async () => {
    temporary = await createTemporaryDirectory();
    await mkdir(path("dist"));
    await mkdir(path("volume"));
  });
  afterEach(() => temporary.remove());

  it("copies the program, makes it executable for all users, and replaces an older copy", async () => {
    await writeFile(path("volume/tenure-run"), "old", { mode: 0o555 });
    await writeFile(path("dist/tenure-run"), "new", { mode: 0o600 });
    await copyRun(path("volume"), path("dist"));
    expect(await readFile(path("volume/tenure-run"), "utf8")).toBe("new");
    expect((await stat(path("volume/tenure-run"))).mode & 0o777).toBe(0o755);
  });

  it("reports the path that is missing", async () => {
    await expect(copyRun(path("volume"), path("dist"))).rejects.toThrow(path("dist/tenure-run"));
  });

  it("creates the directory", async () => {
    await writeFile(path("dist/tenure-run"), "new");
    await copyRun(path("new/bin"), path("dist"));
    expect(await readFile(path("new/bin/tenure-run"), "utf8")).toBe("new");
  });
});
