/** Tests what the file store adds to the group lease contract: handling manual edits and foreign files. */
import { copyFile, mkdir, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { FileGroupLease } from "../../../../src/adapters/group-lease-store/file.ts";
import type { GroupRecord } from "../../../../src/ports/group-lease.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../../support/temporary-directory.ts";

const RECORD: GroupRecord = {
  groupId: "0123456789abcdef0123456789abcdef",
  tokenBase: 268_435_456,
  isReleased: false,
  durationMs: 15_000,
  leader: "127.0.0.1:7400",
  holder: { name: "app-0", token: 268_435_460 },
};

describe("FileGroupLease", () => {
  let directory: TemporaryDirectory;
  let path: string;
  let first: string;
  let lease: FileGroupLease;

  beforeEach(async () => {
    directory = await createTemporaryDirectory();
    path = join(directory.path, "group");
    first = join(path, "1.json");
    lease = new FileGroupLease(path);
  });
  afterEach(() => directory.remove());

  it("writes human-readable JSON", async () => {
    await lease.write(RECORD, null);
    const text = await readFile(first, "utf8");
    expect(JSON.parse(text)).toMatchObject(RECORD);
    expect(text).toContain('\n  "tokenBase": 268435456,\n');
  });

  it("removes old versions but not unrelated files", async () => {
    const others = ["0.json", "01.json", "1.json.orig", "7.new", "notes.json"];
    await mkdir(path);
    for (const name of others) await writeFile(join(path, name), "");
    let version: string | null = null;
    for (let nth = 0; nth < 12; nth += 1) version = await lease.write(RECORD, version);
    expect(await lease.write(RECORD, null)).toBeNull();
    const names = (await readdir(path)).filter((name) => !others.includes(name));
    expect(names).toHaveLength(2);
    expect(names).toEqual(expect.arrayContaining(["12.json", expect.stringMatching(/^12\.[0-9a-z]+\.json$/u)]));
    expect(await readdir(path)).toEqual(expect.arrayContaining(others));
  });

  it("changes the version when the file is edited or restored from a copy", async () => {
    const version = await lease.write(RECORD, null);
    // Before Linux 6.13, a file's ctime advances only with the kernel's tick, which takes up to 10 ms.
    const { ctimeMs } = await stat(first);
    await expect.poll(() => Date.now()).toBeGreaterThan(ctimeMs + 20);
    const copy = join(directory.path, "copy");
    await copyFile(first, copy);
    const edited = (await readFile(first, "utf8")).replace('"isReleased": false', '"isReleased": true');
    await writeFile(first, edited);
    expect(await lease.write(RECORD, version)).toBeNull();
    expect((await lease.read())?.record?.isReleased).toBe(true);
    await copyFile(copy, first);
    expect(await lease.write(RECORD, version)).toBeNull();
  });

  it.each([
    ["not JSON", "root:x:0:0"],
    ["other JSON", '{ "name": "app" }'],
  ])("does not modify a foreign file: %s", async (_, text) => {
    await mkdir(path);
    await writeFile(first, text);
    for (const request of [lease.read(), lease.write(RECORD, null)]) {
      await expect(request).rejects.toMatchObject({ code: "group_lease_foreign" });
      await expect(request).rejects.toThrow(`${first} is not a group lease`);
    }
    expect(await readdir(path)).toEqual(["1.json"]);
    expect(await readFile(first, "utf8")).toBe(text);
  });

  it.each([
    ['"263300080713764"', "tokenCeiling: Invalid type"],
    ["26330008071376400", "tokenCeiling: Invalid"],
    ["263300080713764x", "JSON"],
  ])("advises to correct the mistyped token ceiling %s instead of deleting the file", async (typed, problem) => {
    await mkdir(path);
    await writeFile(first, JSON.stringify({ ...RECORD, version: "a", tokenCeiling: "@" }).replace('"@"', typed));
    await expect(lease.read()).rejects.toThrow(problem);
    await expect(lease.read()).rejects.toThrow("correct it, because deleting it can lower the fencing tokens");
  });

  it("explains the fix if the path is a file, such as one from an older release", async () => {
    await writeFile(path, JSON.stringify(RECORD));
    for (const request of [lease.read(), lease.write(RECORD, null)]) {
      await expect(request).rejects.toMatchObject({ code: "group_lease_foreign" });
      await expect(request).rejects.toThrow(/group is a file, .* needs a directory: .*TENURE_GROUP_LEASE, or delete/u);
    }
    await rm(path);
    expect(await lease.write(RECORD, null)).not.toBeNull();
  });
});
