/** The playground bundles the node and the simulator, so a change to either can break it. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { writePlayground } from "../../playground/build.ts";
import { Promise as DeterministicPromise } from "../../playground/promises.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { filesOf, readTree } from "./support/tree.ts";

it("the playground imports nothing that a browser lacks", async () => {
  const { path, remove } = await createTemporaryDirectory();
  onTestFinished(remove);
  await writePlayground(join(path, "playground.html"));
  expect(await readFile(join(path, "playground.html"), "utf8")).toContain("acquires the lock");
});

it("the playground's promises have every function that the node and the simulator call", () => {
  const sources = filesOf(readTree(), /^(?:src\/node|test\/simulation\/engine)\/.*\.ts$/u).map(([, text]) => text);
  const called = sources.flatMap((text) => [...text.matchAll(/\bPromise\.(\w+)/gu)].map(([, name = ""]) => name));
  expect(called).toContain("resolve");
  expect(called.filter((name) => !(name in DeterministicPromise))).toEqual([]);
});
