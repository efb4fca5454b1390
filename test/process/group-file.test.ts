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
import { expect, it, onTestFinished } from "vitest";
import { FileGroupLease } from "../../src/adapters/group-lease-store/file.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { assertSafety } from "../support/violation.ts";

const CHILD = join(import.meta.dirname, "support", "group-file-child.ts");
const WRITERS = 4;
const WRITES = 2_000;
const WRITES_BETWEEN_FAULTS = 15;

type Writer = ChildProcessByStdio<null, Readable, Readable>;

const ownNetwork = spawnSync("unshare", ["--net", "true"]).status === 0 ? ["unshare", "--net"] : [];

it("admits one writer per version, and is never blocked by a killed or paused writer", async () => {
  const directory = await createTemporaryDirectory();
  const writers = new Set<Writer>();
  onTestFinished(async () => {
    const running = [...writers].filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    // Without writers, the lines that are still in the pipes inject no fault and start no replacement.
    writers.clear();
    for (const writer of running) writer.kill("SIGKILL");
    await Promise.all(running.map((writer) => once(writer, "close")));
    await directory.remove();
  });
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
  const largest = Math.max(...written);
  const last = await new FileGroupLease(path).read();
  assertSafety(() => {
    // A read that races with a write must return the old record with its old version.
    expect([...versions.values()].filter(({ size }) => size !== 1)).toEqual([]);
    expect(new Set(written).size).toBe(written.length);
    expect(last?.record?.tokenBase).toBeGreaterThanOrEqual(largest);
  });
  expect(errors).toEqual([]);
});
