/**
 * Shows the report to the user of Helm. Helm 3 discards the standard error of a post-renderer that succeeds, and Helm 4
 * also that of one that fails, which would hide every warning and every remedy.
 */
import { spawnSync } from "node:child_process";
import { closeSync, constants, fstatSync, openSync, readFileSync, writeFileSync } from "node:fs";

function nameOfProcess(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/comm`, "utf8");
  } catch {
    // Only Linux has /proc.
    return spawnSync("/bin/ps", ["-o", "comm=", "-p", String(pid)], { encoding: "utf8" }).stdout ?? "";
  }
}

/** Returns false if the path is not a pipe or a terminal. In a file, Helm's next write would overwrite the text. */
function writeToStream(path: string, text: string): boolean {
  try {
    const descriptor = openSync(path, constants.O_WRONLY | constants.O_NONBLOCK);
    const isStream = !fstatSync(descriptor).isFile();
    if (isStream) writeFileSync(descriptor, text);
    closeSync(descriptor);
    return isStream;
  } catch {
    return false;
  }
}

/** If the parent process is Helm, writes the report to Helm's own standard error, or else to the terminal. */
export function showThroughHelm(report: string, parentPid: number): boolean {
  if (!/(?:^|\/)helm[^/]*$/u.test(nameOfProcess(parentPid).trim())) return false;
  return writeToStream(`/proc/${parentPid}/fd/2`, report) || writeToStream("/dev/tty", report);
}
