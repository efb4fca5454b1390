/**
 * The group lease in a directory, for groups on one machine, in containers too. Version 17 is the file `17.json`, and
 * the highest number counts. There is no lock: a process that is killed or paused holds up nobody.
 *
 * At most one writer makes version 17, however long it sleeps between two steps:
 * 1. It makes a file of its own, `17.<random>.json`. Then it looks, and goes on only if 16 is still the latest version.
 * 2. It links its own file to `17.json`. This fails if `17.json` exists, or if its own file is gone.
 * 3. It lists the directory, and removes all lower numbers: first the writers' own files, then the versions.
 *
 * Why a second writer of 17 must fail: it saw 16 as the latest, so its own file is older than `17.json`. The link fails
 * while `17.json` exists. Only the writer of a later version removes that. It lists the directory after `17.json` was
 * made, so it finds the second writer's own file, and removes it first. Then the link fails, too.
 */
import {
  closeSync,
  existsSync,
  fstatSync,
  linkSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { messageOf, systemCodeOf, TenureError } from "../base/errors.ts";
import { MAX_GROUP_FILE_BYTES, MAX_LEASE_DURATION_MS, MAX_TOKEN_BASE } from "../base/limits.ts";
import type { GroupLeaseStore, GroupObject, GroupRecord } from "../ports/group-lease.ts";

const Count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const Content = v.object({
  /** Different in each file that a store writes. */
  version: v.string(),
  groupId: v.pipe(v.string(), v.regex(/^[0-9a-f]{32}$/)),
  tokenBase: Count,
  tokenCeiling: v.exactOptional(v.pipe(Count, v.maxValue(MAX_TOKEN_BASE))),
  isReleased: v.boolean(),
  longestLeaseMs: v.exactOptional(v.pipe(Count, v.maxValue(MAX_LEASE_DURATION_MS))),
  durationMs: v.pipe(Count, v.minValue(1)),
  leader: v.nullable(v.string()),
  holder: v.nullable(v.object({ name: v.string(), token: Count })),
  pair: v.exactOptional(v.nullable(v.object({ voters: v.array(v.string()), only: v.nullable(v.string()) }))),
});
const VERSION_FILE = /^(?<number>[1-9]\d{0,14})\.json$/;
const WRITERS_FILE = /^(?<number>[1-9]\d{0,14})\.[0-9a-z]+\.json$/;

export class FileGroupLease implements GroupLeaseStore {
  readonly #path: string;
  #isClosed = false;

  constructor(path: string) {
    this.#path = path;
  }

  read(): Promise<GroupObject | null> {
    return this.#attempt("read", () => this.#read());
  }

  write(record: GroupRecord, version: string | null): Promise<string | null> {
    return this.#attempt("write", () => this.#write(record, version));
  }

  close(): void {
    this.#isClosed = true;
  }

  #read(): GroupObject | null {
    for (;;) {
      const number = this.#latest();
      const object = number === 0 ? null : this.#readVersion(number);
      // The file of an older version may be gone, or have another time because the second name of it is.
      if (this.#latest() === number) return object;
    }
  }

  #readVersion(number: number): GroupObject | null {
    const path = join(this.#path, `${number}.json`);
    let file: number;
    try {
      file = openSync(path, "r");
    } catch (error) {
      if (systemCodeOf(error) === "ENOENT") return null;
      throw error;
    }
    try {
      // Before the content: what is changed by hand in between has an old version, and is not overwritten.
      const changed = changeTime(file);
      const buffer = Buffer.alloc(MAX_GROUP_FILE_BYTES);
      const text = buffer.toString("utf8", 0, readSync(file, buffer)).trim();
      if (text === "") return { version: `${number} ${changed}`, record: null };
      const { version, ...record } = parse(text, path);
      return { version: `${number} ${changed} ${version}`, record };
    } finally {
      closeSync(file);
    }
  }

  /** Does not sync: all of the group runs on this machine, and ends with it. */
  #write(record: GroupRecord, version: string | null): string | null {
    const number = Number.parseInt(version ?? "0", 10) + 1;
    const random = Math.random().toString(36).slice(2);
    const own = join(this.#path, `${number}.${random}.json`);
    mkdirSync(this.#path, { recursive: true });
    const file = openSync(own, "wx");
    let isWritten = false;
    try {
      writeFileSync(file, `${JSON.stringify({ version: random, ...record }, null, 2)}\n`);
      const isLatest = (this.#read()?.version ?? null) === version;
      isWritten = isLatest && tryLink(own, join(this.#path, `${number}.json`));
      if (!isWritten) return null;
      // Its own file stays until the next version is there: without it, the time would be another.
      const written = `${number} ${changeTime(file)} ${random}`;
      this.#removeBefore(number);
      return written;
    } finally {
      closeSync(file);
      if (!isWritten) rmSync(own, { force: true });
    }
  }

  #latest(): number {
    return Math.max(0, ...numbered(this.#list(), VERSION_FILE).map(({ number }) => number));
  }

  /** The order matters: see above. */
  #removeBefore(latest: number): void {
    const names = this.#list();
    for (const { name, number } of [...numbered(names, WRITERS_FILE), ...numbered(names, VERSION_FILE)]) {
      if (number < latest) rmSync(join(this.#path, name), { force: true });
    }
  }

  /** The kernel lists a directory of this size in one go: nothing is made or removed meanwhile. */
  #list(): readonly string[] {
    try {
      return readdirSync(this.#path);
    } catch (error) {
      if (systemCodeOf(error) === "ENOENT") return [];
      throw error;
    }
  }

  async #attempt<T>(action: string, work: () => T): Promise<T> {
    try {
      if (this.#isClosed) throw new Error("it is closed");
      return work();
    } catch (error) {
      if (error instanceof TenureError) throw error;
      if (["ENOTDIR", "EEXIST"].includes(systemCodeOf(error) ?? "") && existsSync(this.#path)) {
        throw foreign(`${this.#path} is a file, and the group lease needs a directory`, error);
      }
      const message = `cannot ${action} ${this.#path}: ${messageOf(error)}`;
      throw new TenureError("group_lease_unavailable", message, { cause: error });
    }
  }
}

function numbered(names: readonly string[], pattern: RegExp): readonly { name: string; number: number }[] {
  return names.flatMap((name) => {
    const number = pattern.exec(name)?.groups?.["number"];
    return number === undefined ? [] : [{ name, number: Number(number) }];
  });
}

function parse(text: string, path: string): v.InferOutput<typeof Content> {
  try {
    return v.parse(Content, JSON.parse(text));
  } catch (cause) {
    if (!text.includes('"tokenBase"')) throw foreign(`${path} is not a group lease`, cause);
    // Operators edit the token ceiling by hand. Replacing the file, as for a foreign one, could lower the tokens.
    const problem = v.isValiError(cause) ? `${v.getDotPath(cause.issues[0])}: ${cause.message}` : messageOf(cause);
    const message = `${path} is damaged (${problem}): correct it, because deleting it can lower the fencing tokens`;
    throw new TenureError("group_lease_unavailable", message, { cause });
  }
}

function foreign(problem: string, cause: unknown): TenureError {
  const message = `${problem}: name another directory in TENURE_GROUP_LEASE, or delete this file`;
  return new TenureError("group_lease_foreign", message, { cause });
}

/** False: there is such a file, or the writer's own was removed because there was. */
function tryLink(own: string, path: string): boolean {
  try {
    linkSync(own, path);
    return true;
  } catch (error) {
    if (["EEXIST", "ENOENT"].includes(systemCodeOf(error) ?? "")) return false;
    throw error;
  }
}

/** Nobody can set it, so that a file which was copied back has another version than before. */
function changeTime(file: number): string {
  return String(fstatSync(file, { bigint: true }).ctimeNs);
}
