/**
 * The binary format of the WAL, specified in docs/internals/disk-format.md. All integers are big-endian.
 *
 *     file header   "TENUREWL" | version u32 | crc32 of the 12 bytes before | sealed u32 | crc32 of the 20 before
 *     record        length u32 | crc32 of the header | crc32 of the payload | payload: JSON
 *
 * A record's header has its own checksum, which also covers the record's position. A corrupt length is therefore
 * detected, rather than mistaken for a torn record that extends past the end of the file. `sealed` is the number of
 * bytes that were synced before the file was renamed into place, so an error below that offset is never a torn write.
 */
import { crc32 } from "node:zlib";
import { assert } from "../../base/assert.ts";
import { MAX_APPEND_ENTRIES, MAX_WAL_RECORD_BYTES } from "../../base/limits.ts";
import { corrupt, unknownVersion } from "./failures.ts";
import type { StoredLog } from "./log.ts";
import { encodeAppend, encodeLogStart } from "./schemas.ts";

/** Files of any other version are rejected, except for version 1, which is migrated. */
export const FORMAT_VERSION = 3;
export const RECORD_HEADER_BYTES = 12;
export const FILE_HEADER_BYTES = 24;

const MAGIC = Buffer.from("TENUREWL");
const VERSION_OFFSET = 8;
const VERSION_CRC_OFFSET = 12;
const SEALED_OFFSET = 16;
const HEADER_CRC_OFFSET = 20;

export interface RecordHeader {
  /** The length of the payload in bytes. */
  readonly length: number;
  readonly payloadCrc: number;
}

export function encodeRecord(payload: unknown, position: number): Buffer {
  // The spaces reserve the header, which is filled in below.
  const record = Buffer.from(" ".repeat(RECORD_HEADER_BYTES) + JSON.stringify(payload));
  const length = record.length - RECORD_HEADER_BYTES;
  assert(length <= MAX_WAL_RECORD_BYTES, "a record must not exceed MAX_WAL_RECORD_BYTES");
  const payloadCrc = crc32(record.subarray(RECORD_HEADER_BYTES));
  record.writeUInt32BE(length, 0);
  record.writeUInt32BE(headerCrc(position, length, payloadCrc), 4);
  record.writeUInt32BE(payloadCrc, 8);
  return record;
}

/** Returns the header at `position`, or null if its checksum does not match. */
export function decodeRecordHeader(bytes: Buffer, position: number): RecordHeader | null {
  const length = bytes.readUInt32BE(position);
  const payloadCrc = bytes.readUInt32BE(position + 8);
  const matches = bytes.readUInt32BE(position + 4) === headerCrc(position, length, payloadCrc);
  return matches ? { length, payloadCrc } : null;
}

/** Encodes a complete WAL file: the start record, followed by the entries in records of bounded size. */
export function encodeLog(log: StoredLog): Buffer {
  const parts: Buffer[] = [];
  let position = FILE_HEADER_BYTES;
  const add = (payload: unknown): void => {
    const record = encodeRecord(payload, position);
    parts.push(record);
    position += record.length;
  };
  add(encodeLogStart(log.start));
  for (let from = 0; from < log.entries.length; from += MAX_APPEND_ENTRIES) {
    add(encodeAppend({ entries: log.entries.slice(from, from + MAX_APPEND_ENTRIES) }));
  }
  return Buffer.concat([fileHeader(position), ...parts]);
}

/** Returns the format version, or null if the bytes are not a WAL or the version is corrupt. */
export function versionOf(bytes: Buffer): number | null {
  const isIntact = bytes.length >= FILE_HEADER_BYTES && bytes.subarray(0, VERSION_OFFSET).equals(MAGIC);
  if (!isIntact || bytes.readUInt32BE(VERSION_CRC_OFFSET) !== crc32(bytes.subarray(0, VERSION_CRC_OFFSET))) return null;
  return bytes.readUInt32BE(VERSION_OFFSET);
}

/**
 * Validates the file header and returns the sealed length. Throws `storage_corrupt` or `storage_version`.
 *
 * @param expected the format version that the file must have, which is an older one during a migration.
 */
export function decodeFileHeader(bytes: Buffer, path: string, expected: number): number {
  if (bytes.length < FILE_HEADER_BYTES) throw corrupt(path, bytes.length, "the file ends inside its header");
  if (!bytes.subarray(0, VERSION_OFFSET).equals(MAGIC)) throw corrupt(path, 0, "not a tenure WAL file");
  if (bytes.readUInt32BE(VERSION_CRC_OFFSET) !== crc32(bytes.subarray(0, VERSION_CRC_OFFSET))) {
    throw corrupt(path, VERSION_OFFSET, "the version's checksum does not match");
  }
  const version = bytes.readUInt32BE(VERSION_OFFSET);
  if (version !== expected) throw unknownVersion(path, version, FORMAT_VERSION);
  if (bytes.readUInt32BE(HEADER_CRC_OFFSET) !== crc32(bytes.subarray(0, HEADER_CRC_OFFSET))) {
    throw corrupt(path, SEALED_OFFSET, "the file header's checksum does not match");
  }
  return bytes.readUInt32BE(SEALED_OFFSET);
}

function fileHeader(sealedBytes: number): Buffer {
  const header = Buffer.alloc(FILE_HEADER_BYTES);
  MAGIC.copy(header);
  header.writeUInt32BE(FORMAT_VERSION, VERSION_OFFSET);
  header.writeUInt32BE(crc32(header.subarray(0, VERSION_CRC_OFFSET)), VERSION_CRC_OFFSET);
  header.writeUInt32BE(sealedBytes, SEALED_OFFSET);
  header.writeUInt32BE(crc32(header.subarray(0, HEADER_CRC_OFFSET)), HEADER_CRC_OFFSET);
  return header;
}

/** The checksum includes the position in order to detect misdirected writes. */
function headerCrc(position: number, length: number, payloadCrc: number): number {
  const covered = Buffer.alloc(16);
  covered.writeUInt32BE(Math.floor(position / 2 ** 32), 0);
  covered.writeUInt32BE(position % 2 ** 32, 4);
  covered.writeUInt32BE(length, 8);
  covered.writeUInt32BE(payloadCrc, 12);
  return crc32(covered);
}
