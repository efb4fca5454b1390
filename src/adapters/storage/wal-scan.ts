/**
 * Reads a WAL and distinguishes a torn write from corruption.
 *
 * A crash can tear only the last record, which was never acknowledged and can safely be truncated. A record counts as
 * torn in two cases:
 * - The file ends inside the record's header, or before the end that a valid header declares.
 * - The file contains only zeros from the start of the record, or from a sector boundary inside it. These are pages
 *   that were allocated but not written; JSON never contains a zero byte.
 *
 * Anything else is corruption of data that may have been acknowledged. Any single flipped bit makes the scan throw.
 */
import { crc32 } from "node:zlib";
import { parseJson } from "../../base/json.ts";
import { MAX_WAL_RECORD_BYTES } from "../../base/limits.ts";
import { corrupt } from "./failures.ts";
import { StoredLog } from "./log.ts";
import { appendSchema, parseOrThrow, logStartSchema } from "./schemas.ts";
import {
  decodeFileHeader,
  decodeRecordHeader,
  FILE_HEADER_BYTES,
  FORMAT_VERSION,
  RECORD_HEADER_BYTES,
} from "./wal-format.ts";

/** The smallest unit that a disk writes atomically. Pages and blocks are multiples of it. */
const SECTOR_BYTES = 512;

export interface WalScan {
  readonly log: StoredLog;
  /** The length of the torn tail. Normally 0. */
  readonly tornBytes: number;
}

type ReadResult =
  | { readonly kind: "record"; readonly payload: unknown; readonly end: number }
  | { readonly kind: "torn"; readonly problem: string }
  | { readonly kind: "damaged"; readonly problem: string };

/** Throws `storage_corrupt` or `storage_version`. `path` is used only in error messages. */
export function scanWal(bytes: Buffer, path: string): WalScan {
  const { records, tornBytes } = readRecords(bytes, path, FORMAT_VERSION);
  let log: StoredLog | null = null;
  for (const { payload, position } of records) {
    log = applyRecord(log, payload, (problem) => corrupt(path, position, `invalid record: ${problem}`));
  }
  if (log === null) throw corrupt(path, bytes.length, "the file has no records");
  return { log, tornBytes };
}

export interface WalRecord {
  readonly payload: unknown;
  readonly position: number;
}

/** Returns the records without interpreting their payloads. Throws `storage_version` unless the file has `version`. */
export function readRecords(
  bytes: Buffer,
  path: string,
  version: number,
): { readonly records: readonly WalRecord[]; readonly tornBytes: number } {
  const sealedBytes = decodeFileHeader(bytes, path, version);
  if (bytes.length < sealedBytes) throw corrupt(path, bytes.length, "the file ends inside its sealed part");

  const records: WalRecord[] = [];
  let position = FILE_HEADER_BYTES;
  while (position < bytes.length) {
    const result = readRecord(bytes, position);
    if (result.kind === "damaged" || (result.kind === "torn" && position < sealedBytes)) {
      throw corrupt(path, position, result.problem);
    }
    if (result.kind === "torn") break;
    records.push({ payload: result.payload, position });
    position = result.end;
  }

  return { records, tornBytes: bytes.length - position };
}

/** Applies a record to the log. The first record creates the log. */
function applyRecord(log: StoredLog | null, payload: unknown, toError: (problem: string) => Error): StoredLog {
  if (log === null) return new StoredLog(parseOrThrow(logStartSchema, payload, toError));
  const batch = parseOrThrow(appendSchema, payload, toError);
  const problem = log.shrinksPromise(batch) ? "the largest promise shrinks" : log.validate(batch);
  if (problem !== null) throw toError(problem);
  log.apply(batch);
  return log;
}

function readRecord(bytes: Buffer, position: number): ReadResult {
  const remaining = bytes.length - position;
  if (remaining < RECORD_HEADER_BYTES) return { kind: "torn", problem: "the file ends inside a record's header" };
  const header = decodeRecordHeader(bytes, position);
  if (header === null) return classifyMismatch(bytes, position, "a record's header does not match its checksum");
  if (header.length > MAX_WAL_RECORD_BYTES)
    return { kind: "damaged", problem: `invalid record length ${header.length}` };
  const from = position + RECORD_HEADER_BYTES;
  const end = from + header.length;
  if (end > bytes.length) return { kind: "torn", problem: "the file ends inside a record" };
  const text = bytes.subarray(from, end);
  if (crc32(text) !== header.payloadCrc)
    return classifyMismatch(bytes, position, "a record does not match its checksum");
  const payload = parseJson(text.toString());
  if (payload === undefined) return { kind: "damaged", problem: "a record is not JSON" };
  return { kind: "record", payload, end };
}

function classifyMismatch(bytes: Buffer, position: number, problem: string): ReadResult {
  return { kind: hasUnwrittenTail(bytes, position) ? "torn" : "damaged", problem };
}

/** Whether the file has only zeros from the start of the record at `position`, or from a sector boundary inside it. */
function hasUnwrittenTail(bytes: Buffer, position: number): boolean {
  let zerosFrom = bytes.length;
  while (zerosFrom > position && bytes[zerosFrom - 1] === 0) zerosFrom -= 1;
  if (zerosFrom === position) return true;
  const boundary = Math.ceil(zerosFrom / SECTOR_BYTES) * SECTOR_BYTES;
  // A header can contain zeros. The JSON payload cannot, so its first zero must be the first unwritten byte.
  const written = Math.max(zerosFrom, Math.min(boundary, position + RECORD_HEADER_BYTES));
  return boundary < bytes.length && boundary === written;
}
