/**
 * The raw bytes of a log file (src/adapters/storage/wal-scan.ts, wal-format.ts).
 *
 * Invariant: the result is `storage_corrupt`, `storage_version`, or the file's content up to a torn tail.
 */
import { crc32 } from "node:zlib";
import { readFileSync } from "node:fs";
import { encodeLog } from "../../../src/adapters/storage/wal-format.ts";
import { scanWal } from "../../../src/adapters/storage/wal-scan.ts";
import { bytesMutator, either } from "../engine/bytes.ts";
import { type Mutator, expectedError, require, same, type Target } from "../engine/target.ts";

const FILE_HEADER_BYTES = 24;
const RECORD_HEADER_BYTES = 12;

/** Recomputes all checksums, so that mutations reach the code behind the checksum validation. */
const repair: Mutator = (input) => {
  const bytes = Buffer.from(input);
  if (bytes.length < FILE_HEADER_BYTES) return bytes;
  bytes.writeUInt32BE(crc32(bytes.subarray(0, 12)), 12);
  bytes.writeUInt32BE(crc32(bytes.subarray(0, 20)), 20);
  for (let at = FILE_HEADER_BYTES; at + RECORD_HEADER_BYTES <= bytes.length;) {
    const length = bytes.readUInt32BE(at);
    const text = bytes.subarray(at + RECORD_HEADER_BYTES, at + RECORD_HEADER_BYTES + length);
    bytes.writeUInt32BE(crc32(text), at + 8);
    const covered = Buffer.alloc(16);
    covered.writeBigUInt64BE(BigInt(at), 0);
    bytes.copy(covered, 8, at, at + 4);
    bytes.copy(covered, 12, at + 8, at + 12);
    bytes.writeUInt32BE(crc32(covered), at + 4);
    at += RECORD_HEADER_BYTES + length;
  }
  return bytes;
};

const mutateBytes = bytesMutator(["TENUREWL", "\0".repeat(512), "\0\0\0\u0001", "{}", "null", '{"entries":[]}']);

export function open(): Target {
  const wal = readFileSync(new URL("../../golden/disk/wal", import.meta.url));
  return {
    covers: ["src/adapters/storage/wal"],
    seeds: [wal, Buffer.concat([wal, Buffer.alloc(600)]), wal.subarray(0, wal.length - 5)],
    mutate: either(
      [2, mutateBytes],
      [3, (input, prng, others) => repair(mutateBytes(input, prng, others), prng, others)],
    ),
    run(input) {
      try {
        const { log, tornBytes } = scanWal(input, "/data/wal");
        const again = scanWal(encodeLog(log), "/data/wal");
        require(again.tornBytes === 0 && same(again.log.state, log.state), "the log must round-trip");
        const whole = scanWal(input.subarray(0, input.length - tornBytes), "/data/wal");
        require(whole.tornBytes === 0 && same(whole.log.state, log.state), "a torn tail must not affect the state");
        return `${Math.min(log.entries.length, 3)} entries${tornBytes === 0 ? "" : ", torn"}`;
      } catch (error) {
        return expectedError(error, ["storage_corrupt", "storage_version"]);
      }
    },
  };
}
