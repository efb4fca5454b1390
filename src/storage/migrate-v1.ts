/**
 * Directories of format 1. Who the pod was, and how far the tokens of its group went, is carried over to the present
 * format. Nobody can go on with the group itself, because it spoke another protocol. After a crash at any point, the
 * next start does the rest.
 */
import * as v from "valibot";
import type { LegacyGroup } from "../ports/storage.ts";
import { memberId, nameSchema } from "../schemas/state.ts";
import { crc32 } from "./crc32.ts";
import { corrupt, unknownVersion } from "./failures.ts";
import { type Files, replaceFile } from "./files.ts";
import { StoredLog } from "./log.ts";
import { checked, FIRST_HARD_STATE } from "./schemas.ts";
import { encodeLog, FORMAT_VERSION, versionOf } from "./wal-format.ts";
import { readRecords } from "./wal-scan.ts";

const VERSION = 1;
/** Stays for as long as the directory. It is hidden, which every version takes for a file of the volume. */
const EARLIER = ".earlier-group.json";
const IDENTITY = "identity.json";
const SMALL_FILES = ["snapshot.json", "form.json", IDENTITY, "wipe.json"];

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const identityShape = v.object({ id: memberId, name: nameSchema });
const groupShape = v.object({ tokenBase: count });
const earlierShape = v.object({ tokenBase: count, promiseMs: v.pipe(v.number(), v.minValue(0)) });
const recordShape = v.object({ hardState: v.optional(v.object({ largestPromiseMs: v.number() })) });

/** To be called before `wal` is read. Resolves to what a new group has to know of the one before it. */
export async function migrateFromV1(files: Files, walFile: string): Promise<{ readonly earlier?: LegacyGroup }> {
  const wal = await files.read(walFile);
  const version = wal === null ? null : versionOf(wal);
  const names = await files.list();
  const left = SMALL_FILES.filter((name) => names.includes(name));
  if (version === VERSION || (wal === null && left.length > 0)) await replace(files, walFile, wal);
  else if (wal !== null && version !== FORMAT_VERSION) return {};
  for (const name of left) if (await isOurs(files, name)) await files.remove(name);
  if (left.length > 0) await files.syncDirectory();
  const earlier = await read(files, EARLIER, earlierShape);
  return earlier === null ? {} : { earlier };
}

/** First the tokens are safe, then the old member is gone. */
async function replace(files: Files, walFile: string, wal: Buffer | null): Promise<void> {
  const group = (await read(files, "snapshot.json", groupShape)) ?? (await read(files, "form.json", groupShape));
  const known = await read(files, EARLIER, earlierShape);
  if (group !== null && group.tokenBase >= (known?.tokenBase ?? 0)) {
    const promiseMs = Math.max(known?.promiseMs ?? 0, wal === null ? 0 : promiseOf(wal, files.pathOf(walFile)));
    await write(files, EARLIER, encode({ tokenBase: group.tokenBase, promiseMs }));
  }
  const identity = await read(files, IDENTITY, identityShape);
  // A stranger's file of that name is no member that was being removed.
  await read(files, "wipe.json", identityShape);
  if (wal === null) return;
  if (identity === null) return files.remove(walFile);
  const start = { identity: { ...identity, podUid: null }, snapshot: null, hardState: FIRST_HARD_STATE };
  await write(files, walFile, encodeLog(new StoredLog(start)));
}

async function write(files: Files, name: string, bytes: Uint8Array): Promise<void> {
  const file = await replaceFile(files, name, bytes);
  await file.close();
}

function promiseOf(wal: Buffer, path: string): number {
  const { records } = readRecords(wal, path, VERSION);
  const promises = records.map(({ payload, position }) => {
    const { hardState } = checked(recordShape, payload, (fault) => corrupt(path, position, fault));
    return hardState?.largestPromiseMs ?? 0;
  });
  return Math.max(0, ...promises);
}

/** One line: the version, a checksum, and the data. */
const ENVELOPE = /^\{"version":(?<version>\d{1,9}),"crc32":"(?<sum>[0-9a-f]{8})","data":(?<data>.*)\}\n$/s;

function encode(data: object): Buffer {
  const text = JSON.stringify(data);
  return Buffer.from(`{"version":${VERSION},"crc32":"${checksum(String(VERSION), text)}","data":${text}}\n`);
}

async function isOurs(files: Files, name: string): Promise<boolean> {
  return ENVELOPE.test(String(await files.read(name)));
}

/** Null: there is no such file. Throws `storage_corrupt` or `storage_version`. */
async function read<T>(files: Files, name: string, shape: v.GenericSchema<unknown, T>): Promise<T | null> {
  const bytes = await files.read(name);
  if (bytes === null) return null;
  const path = files.pathOf(name);
  const { version = "", sum, data = "" } = ENVELOPE.exec(bytes.toString())?.groups ?? {};
  if (checksum(version, data) !== sum) throw corrupt(path, null, "the checksum does not match");
  if (version !== String(VERSION)) throw unknownVersion(path, Number(version), FORMAT_VERSION);
  return checked(shape, JSON.parse(data), (fault) => corrupt(path, null, fault));
}

function checksum(version: string, data: string): string {
  return crc32(Buffer.from(`${version}:${data}`))
    .toString(16)
    .padStart(8, "0");
}
