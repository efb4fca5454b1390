/**
 * Several processes update a file-based group lease while they are killed and paused at arbitrary points. Where the
 * machine allows it, each has its own network namespace, as a container would.
 */
import { type ChildProcessByStdio, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { setTimeout } from "node:timers/promises";
import { afterEach, beforeEach, expect, it } from "vitest";
import { FileGroupLease } from "../../src/adapters/group-lease-store/file.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";

const CHILD = join(import.meta.dirname, "support", "group-file-child.ts");
const WRITERS = 4;
const WRITES = 2_000;
const WRITES_BETWEEN_FAULTS = 15;

type Writer = ChildProcessByStdio<null, Readable, Readable>;

const ownNetwork = spawnSync("unshare", ["--net", "true"]).status === 0 ? ["unshare", "--net"] : [];

let directory: TemporaryDirectory;
const writers = new Set<Writer>();

beforeEach(async () => {
  directory = await createTemporaryDirectory();
});
afterEach(async () => {
  const ended = [...writers].map((writer) => once(writer, "close"));
  for (const writer of writers) writer.kill("SIGKILL");
  await Promise.all(ended);
  await directory.remove();
});

it("admits one writer per version, and is never blocked by a killed or paused writer", async () => {
  const path = join(directory.path, "group");
  const written: number[] = [];
  const errors: string[] = [];
  let stopped: Writer | null = null;

  const start = (): void => {
    const [command, ...args] = [...ownNetwork, process.execPath, CHILD, path];
    const writer = spawn(command, args, { stdio: ["ignore", "pipe", "pipe"] });
    writers.add(writer);
    createInterface(writer.stdout).on("line", (line) => {
      written.push(Number(line));
      if (written.length < WRITES && written.length % WRITES_BETWEEN_FAULTS === 0) injectFault();
    });
    createInterface(writer.stderr).on("line", (line) => errors.push(line));
  };
  const injectFault = (): void => {
    stopped?.kill("SIGCONT");
    stopped = null;
    const [writer] = writers;
    if (writer === undefined) return;
    // Move the writer to the back of the queue.
    writers.delete(writer);
    if (written.length % (4 * WRITES_BETWEEN_FAULTS) === 0) {
      writer.kill("SIGKILL");
      start();
    } else {
      writers.add(writer);
      writer.kill("SIGSTOP");
      stopped = writer;
    }
  };

  for (let nth = 0; nth < WRITERS; nth += 1) start();
  const versions = new Map<number | undefined, Set<string>>();
  while (written.length < WRITES) {
    const object = await new FileGroupLease(path).read();
    if (object !== null) {
      const { tokenBase } = object.record ?? {};
      versions.set(tokenBase, (versions.get(tokenBase) ?? new Set()).add(object.version));
    }
    await setTimeout(1);
  }
  // A read that races with a write must return the old record with its old version.
  expect([...versions.values()].filter(({ size }) => size !== 1)).toEqual([]);
  const largest = Math.max(...written);
  expect(new Set(written).size).toBe(written.length);
  expect(errors).toEqual([]);
  const last = await new FileGroupLease(path).read();
  expect(last?.record?.tokenBase).toBeGreaterThanOrEqual(largest);
});
