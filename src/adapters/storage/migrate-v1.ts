/**
 * Migrates a data directory from format 1. The member's identity, the group's token base and the longest promise are
 * preserved. The group itself cannot continue, because it used an incompatible peer protocol. The migration is
 * idempotent: after a crash at any point, the next start completes it.
 */
import { crc32 } from "node:zlib";
import * as v from "valibot";
import type { StoredState } from "../../ports/storage.ts";
import { memberId, nameSchema } from "../schemas/state.ts";
import { corrupt, unknownVersion } from "./failures.ts";
import { type Files, replaceFile } from "./files.ts";
import { StoredLog } from "./log.ts";
import { parseOrThrow, INITIAL_HARD_STATE } from "./schemas.ts";
import { encodeLog, FORMAT_VERSION, versionOf } from "./wal-format.ts";
import { readRecords } from "./wal-scan.ts";

const VERSION = 1;
/** Kept for the lifetime of the directory. The name is hidden because all releases tolerate unknown hidden files. */
const LEGACY_GROUP_FILE = ".earlier-group.json";
const IDENTITY_FILE = "identity.json";
const V1_JSON_FILES = ["snapshot.json", "form.json", IDENTITY_FILE, "wipe.json"];

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const identitySchema = v.object({ id: memberId, name: nameSchema });
const groupSchema = v.object({ tokenBase: count });
const legacyGroupSchema = v.object({ tokenBase: count, promiseMs: v.pipe(v.number(), v.minValue(0)) });
const recordSchema = v.object({ hardState: v.optional(v.object({ largestPromiseMs: v.number() })) });

/** Call this before reading the WAL. Resolves to the state of the legacy group that a new group must respect. */
export async function migrateFromV1(files: Files, walFile: string): Promise<Pick<StoredState, "legacyGroup">> {
  const wal = await files.read(walFile);
  const version = wal === null ? null : versionOf(wal);
  const names = await files.list();
  const leftovers = V1_JSON_FILES.filter((name) => names.includes(name));
  if (version === VERSION || (wal === null && leftovers.length > 0)) await convert(files, walFile, wal);
  else if (wal !== null && version !== FORMAT_VERSION) return {};
  for (const name of leftovers) if (await hasEnvelope(files, name)) await files.remove(name);
  if (leftovers.length > 0) await files.syncDirectory();
  const legacyGroup = await read(files, LEGACY_GROUP_FILE, legacyGroupSchema);
  return legacyGroup === null ? {} : { legacyGroup };
}

/** The token base is made durable before the old WAL is replaced, so that a crash cannot lose it. */
async function convert(files: Files, walFile: string, wal: Buffer | null): Promise<void> {
  const group = (await read(files, "snapshot.json", groupSchema)) ?? (await read(files, "form.json", groupSchema));
  const saved = await read(files, LEGACY_GROUP_FILE, legacyGroupSchema);
  if (group !== null && group.tokenBase >= (saved?.tokenBase ?? 0)) {
    const promiseMs = Math.max(saved?.promiseMs ?? 0, wal === null ? 0 : longestPromiseOf(wal, files.pathOf(walFile)));
    await write(files, LEGACY_GROUP_FILE, encode({ tokenBase: group.tokenBase, promiseMs }));
  }
  const identity = await read(files, IDENTITY_FILE, identitySchema);
  // Read only to validate it: a foreign file with this name must not be mistaken for an interrupted wipe.
  await read(files, "wipe.json", identitySchema);
  if (wal === null) return;
  if (identity === null) return files.remove(walFile);
  const start = { identity: { ...identity, podUid: null }, snapshot: null, hardState: INITIAL_HARD_STATE };
  await write(files, walFile, encodeLog(new StoredLog(start)));
}

async function write(files: Files, name: string, bytes: Uint8Array): Promise<void> {
  const file = await replaceFile(files, name, bytes);
  await file.close();
}

function longestPromiseOf(wal: Buffer, path: string): number {
  const { records } = readRecords(wal, path, VERSION);
  const promises = records.map(({ payload, position }) => {
    const { hardState } = parseOrThrow(recordSchema, payload, (problem) => corrupt(path, position, problem));
    return hardState?.largestPromiseMs ?? 0;
  });
  return Math.max(0, ...promises);
}

/** A JSON file of format 1 is a single line with a version, a checksum and the data. */
const ENVELOPE = /^\{"version":(?<version>\d{1,9}),"crc32":"(?<sum>[0-9a-f]{8})","data":(?<data>.*)\}\n$/s;

function encode(data: object): Buffer {
  const text = JSON.stringify(data);
  return Buffer.from(`{"version":${VERSION},"crc32":"${checksum(String(VERSION), text)}","data":${text}}\n`);
}

async function hasEnvelope(files: Files, name: string): Promise<boolean> {
  return ENVELOPE.test(String(await files.read(name)));
}

/** Returns null if the file does not exist. Throws `storage_corrupt` or `storage_version`. */
async function read<T>(files: Files, name: string, schema: v.GenericSchema<unknown, T>): Promise<T | null> {
  const bytes = await files.read(name);
  if (bytes === null) return null;
  const path = files.pathOf(name);
  const { version = "", sum, data = "" } = ENVELOPE.exec(bytes.toString())?.groups ?? {};
  if (checksum(version, data) !== sum) throw corrupt(path, null, "the checksum does not match");
  if (version !== String(VERSION)) throw unknownVersion(path, Number(version), FORMAT_VERSION);
  return parseOrThrow(schema, JSON.parse(data), (problem) => corrupt(path, null, problem));
}

function checksum(version: string, data: string): string {
  return crc32(Buffer.from(`${version}:${data}`))
    .toString(16)
    .padStart(8, "0");
}
