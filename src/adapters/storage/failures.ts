/**
 * Constructors for the four storage errors. Each message includes the path, the byte offset if there is one, and advice
 * where possible.
 */
import { messageOf, systemCodeOf, TenureError } from "../../base/errors.ts";

const RECOVERY_ADVICE = "Restore the disk, or empty the directory so that this pod rejoins as a new member.";

/** `storage_corrupt`. `offset` is the position in the file, or null if the problem concerns the whole file. */
export function corrupt(path: string, offset: number | null, problem: string): TenureError {
  const where = offset === null ? path : `${path}, byte ${offset}`;
  return new TenureError("storage_corrupt", `${where}: ${problem}. ${RECOVERY_ADVICE}`);
}

/** `storage_version`: the file has a format that this release cannot read. */
export function unknownVersion(path: string, version: number, supported: number): TenureError {
  return new TenureError(
    "storage_version",
    `${path} has format version ${version}, but ${supported} is expected. Run the release that wrote it.`,
  );
}

/** `storage_unreadable`. `action` completes the sentence "cannot <action> <path>". */
export function unreadable(action: string, path: string, cause: unknown): TenureError {
  return new TenureError("storage_unreadable", `cannot ${action} ${path}: ${adviceFor(cause)}`, { cause });
}

/** `storage_sync_failed`. After this error, the contents of the disk are unknown. */
export function syncFailed(path: string, cause: unknown): TenureError {
  return new TenureError("storage_sync_failed", `cannot sync ${path}: ${messageOf(cause)}`, { cause });
}

function adviceFor(cause: unknown): string {
  const problem = messageOf(cause);
  const code = systemCodeOf(cause);
  if (code === "ENOSPC" || code === "EDQUOT") return `the disk is full (${problem})`;
  if (code === "EACCES" || code === "EPERM") return `check its owner and permissions (${problem})`;
  return code === "EROFS" ? `the mount is read-only (${problem})` : problem;
}
