/** Writers of a group lease in a directory that are killed or paused before any of their calls, while others write. */
import { mkdirSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { FileGroupLease } from "../../../src/group-lease-store/file.ts";
import type { GroupObject } from "../../../src/ports/group-lease.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../support/temporary-directory.ts";

const RECORD = { groupId: "0".repeat(32), isReleased: false, durationMs: 1_000, leader: null, holder: null };
const Content = v.object({ version: v.string(), tokenBase: v.number() });

/** What happens before each call of the file system. */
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

interface Seen {
  readonly version: string;
  readonly tokenBase: number;
}

/** One directory, and all who write there. Each adds one to the `tokenBase` that it saw. */
class World {
  readonly path: string;
  readonly #writes: Promise<Seen | null>[] = [];

  constructor(path: string, versions: number) {
    this.path = path;
    mkdirSync(path);
    this.write(versions);
  }

  /** The object as it is now. Nothing is awaited: who is paused goes on when the others are done. */
  look(): Seen | null {
    return undisturbed(() => this.#look());
  }

  write(times: number): void {
    for (let nth = 0; nth < times; nth += 1) {
      const seen = this.look();
      const tokenBase = (seen?.tokenBase ?? 0) + 1;
      const result = new FileGroupLease(this.path).write({ ...RECORD, tokenBase }, seen?.version ?? null);
      const written = result.then((version) => (version === null ? null : { version, tokenBase }));
      this.#writes.push(written.catch(() => null));
    }
  }

  /** What was written, as far as its writers know. */
  async written(): Promise<readonly Seen[]> {
    return (await Promise.all(this.#writes)).filter((seen) => seen !== null);
  }

  #look(): Seen | null {
    const names = readdirSync(this.path).filter((name) => /^\d+\.json$/u.test(name));
    if (names.length === 0) return null;
    const number = Math.max(...names.map((name) => Number.parseInt(name, 10)));
    const file = join(this.path, `${number}.json`);
    const { version, tokenBase } = v.parse(Content, JSON.parse(readFileSync(file, "utf8")));
    return { version: `${number} ${statSync(file, { bigint: true }).ctimeNs} ${version}`, tokenBase };
  }
}

function undisturbed<T>(work: () => T): T {
  const outer = hook.before;
  hook.before = () => undefined;
  try {
    return work();
  } finally {
    hook.before = outer;
  }
}

/** Somebody sleeps before the call `at` of `work`, and `meanwhile` happens. False: there are fewer calls. */
function pause(at: number, work: () => void, meanwhile: () => void): boolean {
  const outer = hook.before;
  let calls = 0;
  hook.before = () => {
    calls += 1;
    if (calls === at) undisturbed(meanwhile);
  };
  work();
  hook.before = outer;
  return calls >= at;
}

/** False: there are fewer calls than `at`. */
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

describe("a group lease in a directory", () => {
  let directory: TemporaryDirectory;
  let worlds = 0;

  beforeEach(async () => {
    directory = await createTemporaryDirectory();
  });
  afterEach(() => directory.remove());

  const begin = (versions: number): World => new World(join(directory.path, String((worlds += 1))), versions);

  it.each([0, 1, 5])("is not written by who slept before the link while others went on: after %i", async (versions) => {
    const world = begin(versions);
    const seen = world.look();
    hook.before = (call) => {
      if (call !== "linkSync") return;
      hook.before = () => undefined;
      world.write(9);
    };
    const late = { ...RECORD, tokenBase: 1_000 };
    expect(await new FileGroupLease(world.path).write(late, seen?.version ?? null)).toBeNull();
    expect(await world.written()).toHaveLength(versions + 9);
    expect(world.look()).toEqual((await world.written()).at(-1));
    expect(readdirSync(world.path)).toHaveLength(2);
  });

  /**
   * Somebody sleeps before each call in turn. Meanwhile something happens to a second writer at each of its calls: it
   * returns false when there are fewer.
   */
  async function* pairs(
    versions: number,
    second: (at: number, world: World) => boolean,
  ): AsyncGenerator<{ readonly world: World; readonly where: string }> {
    for (let [one, isReached] = [1, true]; isReached; one += 1) {
      for (let [two, isInside] = [1, true]; isInside; two += 1) {
        const world = begin(versions);
        isInside = false;
        isReached = pause(
          one,
          () => world.write(1),
          () => {
            world.write(1);
            isInside = second(two, world);
          },
        );
        yield { world, where: `before calls ${one} and ${two}` };
      }
    }
  }

  it.each([0, 3])("has one writer for each version, wherever two sleep: after %i", async (versions) => {
    const sleep = (at: number, world: World): boolean => {
      const isInside = pause(
        at,
        () => world.write(1),
        () => world.write(3),
      );
      world.write(2);
      return isInside;
    };
    for await (const { world, where } of pairs(versions, sleep)) {
      world.write(1);
      const written = (await world.written()).map(({ tokenBase }) => tokenBase);
      const all = Array.from(written, (_, index) => index + 1);
      expect(
        written.toSorted((a, b) => a - b),
        where,
      ).toEqual(all);
      expect(world.look()?.tokenBase).toBe(all.length);
    }
  });

  it.each([0, 3])("is held up by nobody, wherever one sleeps and one is killed: after %i", async (versions) => {
    const die = (at: number, world: World): boolean => kill(at, () => world.write(1));
    for await (const { world, where } of pairs(versions, die)) {
      const before = (await world.written()).length;
      world.write(3);
      const written = (await world.written()).map(({ tokenBase }) => tokenBase);
      expect(written, where).toEqual([...new Set(written)]);
      expect(written).toHaveLength(before + 3);
      // The dead leave nothing.
      expect(readdirSync(world.path)).toHaveLength(2);
    }
  });

  it("is read as somebody wrote it, wherever the reader sleeps", async () => {
    for (let [at, isReached] = [1, true]; isReached; at += 1) {
      const world = begin(3);
      const reads: Promise<GroupObject | null>[] = [];
      const read = (): void => void reads.push(new FileGroupLease(world.path).read());
      isReached = pause(at, read, () => world.write(2));
      const [object] = await Promise.all(reads);
      const seen = { version: object?.version, tokenBase: object?.record?.tokenBase };
      expect((await world.written()).slice(2), `asleep before call ${at}`).toContainEqual(seen);
    }
  });
});
