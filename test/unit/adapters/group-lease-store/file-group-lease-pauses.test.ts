/** Tests the file store's compare-and-swap by pausing or killing writers before each file system call. */
import { mkdirSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { FileGroupLease } from "../../../../src/adapters/group-lease-store/file.ts";
import type { VersionedGroupRecord } from "../../../../src/ports/group-lease.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../../support/temporary-directory.ts";

const RECORD = { groupId: "0".repeat(32), isReleased: false, durationMs: 1_000, leader: null, holder: null };
const FileSchema = v.object({ version: v.string(), tokenBase: v.number() });

/** Runs before each synchronous file system call. */
const hook = vi.hoisted(() => ({ before: (_call: string): void => undefined }));
vi.mock("node:fs", async (importActual) => {
  const actual = await importActual<Record<string, unknown>>();
  const hooked = Object.entries(actual).map(([name, value]): [string, unknown] => {
    if (typeof value !== "function" || !name.endsWith("Sync")) return [name, value];
    const call = (...args: readonly unknown[]): unknown => {
      hook.before(name);
      return Reflect.apply(value, actual, args);
    };
    return [name, call];
  });
  return Object.fromEntries(hooked);
});

interface Observed {
  readonly version: string;
  readonly tokenBase: number;
}

/** A directory and its writers. Each write increments the `tokenBase` that the writer read. */
class Scenario {
  readonly path: string;
  readonly #writes: Promise<Observed | null>[] = [];

  constructor(path: string, versions: number) {
    this.path = path;
    mkdirSync(path);
    this.write(versions);
  }

  /** Reads the current version synchronously, so that it can run while another writer is paused in the hook. */
  peek(): Observed | null {
    return withoutHook(() => this.#peek());
  }

  write(times: number): void {
    for (let nth = 0; nth < times; nth += 1) {
      const seen = this.peek();
      const tokenBase = (seen?.tokenBase ?? 0) + 1;
      const result = new FileGroupLease(this.path).write({ ...RECORD, tokenBase }, seen?.version ?? null);
      const written = result.then((version) => (version === null ? null : { version, tokenBase }));
      this.#writes.push(written.catch(() => null));
    }
  }

  /** Returns the writes that were acknowledged as successful. */
  async written(): Promise<readonly Observed[]> {
    return (await Promise.all(this.#writes)).filter((seen) => seen !== null);
  }

  #peek(): Observed | null {
    const names = readdirSync(this.path).filter((name) => /^\d+\.json$/u.test(name));
    if (names.length === 0) return null;
    const number = Math.max(...names.map((name) => Number.parseInt(name, 10)));
    const file = join(this.path, `${number}.json`);
    const { version, tokenBase } = v.parse(FileSchema, JSON.parse(readFileSync(file, "utf8")));
    return { version: `${number} ${statSync(file, { bigint: true }).ctimeNs} ${version}`, tokenBase };
  }
}

function withoutHook<T>(work: () => T): T {
  const outer = hook.before;
  hook.before = () => undefined;
  try {
    return work();
  } finally {
    hook.before = outer;
  }
}

/** Runs `meanwhile` before file system call number `at` of `work`. Returns false if `work` makes fewer calls. */
function pause(at: number, work: () => void, meanwhile: () => void): boolean {
  const outer = hook.before;
  let calls = 0;
  hook.before = () => {
    calls += 1;
    if (calls === at) withoutHook(meanwhile);
  };
  work();
  hook.before = outer;
  return calls >= at;
}

/** Fails all file system calls of `work` from number `at`. Returns false if `work` makes fewer calls. */
function kill(at: number, work: () => void): boolean {
  const outer = hook.before;
  let calls = 0;
  hook.before = () => {
    calls += 1;
    if (calls >= at) throw new Error("killed");
  };
  work();
  hook.before = outer;
  return calls >= at;
}

describe("FileGroupLease with concurrent writers", () => {
  let directory: TemporaryDirectory;
  let scenarios = 0;

  beforeEach(async () => {
    directory = await createTemporaryDirectory();
  });
  afterEach(() => directory.remove());

  const begin = (versions: number): Scenario => new Scenario(join(directory.path, String((scenarios += 1))), versions);

  it.each([0, 1, 5])(
    "rejects a writer that paused before linking while others advanced (%i prior versions)",
    async (versions) => {
      const scenario = begin(versions);
      const seen = scenario.peek();
      hook.before = (call) => {
        if (call !== "linkSync") return;
        hook.before = () => undefined;
        scenario.write(9);
      };
      const late = { ...RECORD, tokenBase: 1_000 };
      expect(await new FileGroupLease(scenario.path).write(late, seen?.version ?? null)).toBeNull();
      expect(await scenario.written()).toHaveLength(versions + 9);
      expect(scenario.peek()).toEqual((await scenario.written()).at(-1));
      expect(readdirSync(scenario.path)).toHaveLength(2);
    },
  );

  /**
   * Pauses a writer before each of its calls in turn. During each pause, `second` disturbs another writer at each of
   * its calls, and returns false once there are no more.
   */
  async function* pairs(
    versions: number,
    second: (at: number, scenario: Scenario) => boolean,
  ): AsyncGenerator<{ readonly scenario: Scenario; readonly where: string }> {
    for (let [one, isReached] = [1, true]; isReached; one += 1) {
      for (let [two, isInside] = [1, true]; isInside; two += 1) {
        const scenario = begin(versions);
        isInside = false;
        isReached = pause(
          one,
          () => scenario.write(1),
          () => {
            scenario.write(1);
            isInside = second(two, scenario);
          },
        );
        yield { scenario, where: `before calls ${one} and ${two}` };
      }
    }
  }

  it.each([0, 3])("has one writer per version wherever two writers pause (%i prior versions)", async (versions) => {
    const sleep = (at: number, scenario: Scenario): boolean => {
      const isInside = pause(
        at,
        () => scenario.write(1),
        () => scenario.write(3),
      );
      scenario.write(2);
      return isInside;
    };
    for await (const { scenario, where } of pairs(versions, sleep)) {
      scenario.write(1);
      const written = (await scenario.written()).map(({ tokenBase }) => tokenBase);
      const all = Array.from(written, (_, index) => index + 1);
      expect(
        written.toSorted((a, b) => a - b),
        where,
      ).toEqual(all);
      expect(scenario.peek()?.tokenBase).toBe(all.length);
    }
  });

  it.each([0, 3])(
    "makes progress wherever one writer pauses and another is killed (%i prior versions)",
    async (versions) => {
      const die = (at: number, scenario: Scenario): boolean => kill(at, () => scenario.write(1));
      for await (const { scenario, where } of pairs(versions, die)) {
        const before = (await scenario.written()).length;
        scenario.write(3);
        const written = (await scenario.written()).map(({ tokenBase }) => tokenBase);
        expect(written, where).toEqual([...new Set(written)]);
        expect(written).toHaveLength(before + 3);
        // The killed writer's files have been cleaned up.
        expect(readdirSync(scenario.path)).toHaveLength(2);
      }
    },
  );

  it("reads a version that was written, wherever the reader pauses", async () => {
    for (let [at, isReached] = [1, true]; isReached; at += 1) {
      const scenario = begin(3);
      const reads: Promise<VersionedGroupRecord | null>[] = [];
      const read = (): void => void reads.push(new FileGroupLease(scenario.path).read());
      isReached = pause(at, read, () => scenario.write(2));
      const [object] = await Promise.all(reads);
      const seen = { version: object?.version, tokenBase: object?.record?.tokenBase };
      expect((await scenario.written()).slice(2), `paused before call ${at}`).toContainEqual(seen);
    }
  });
});
