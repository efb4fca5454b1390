/**
 * Shows the report to the user of Helm. Helm 3 discards the standard error of a post-renderer that succeeds, and Helm 4
 * also that of one that fails, which would hide every warning and every remedy.
 */
import { spawnSync } from "node:child_process";
import { appendFileSync, closeSync, constants, fstatSync, openSync, readFileSync } from "node:fs";

/** Allows for a wrapper script with a pipeline, and for a launcher such as npx. */
const MAX_ANCESTORS = 5;

/** Returns the ID of the process's parent, followed by the process's name. */
function describeProcess(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/stat`, "utf8").replace(/^\d+ \((.*)\) \S (\d+) .*/su, "$2 $1");
  } catch {
    // Only Linux has /proc.
    return spawnSync("/bin/ps", ["-o", "ppid=", "-o", "comm=", "-p", String(pid)], { encoding: "utf8" }).stdout ?? "";
  }
}

/** Returns the ID of the Helm process that captures the standard error of this process, if there is one. */
export function findHelm(): number | undefined {
  if (!fstatSync(process.stderr.fd).isFIFO()) return undefined;
  for (let pid = process.ppid, depth = 0; pid > 0 && depth < MAX_ANCESTORS; depth++) {
    const description = describeProcess(pid).trim();
    if (/[ /]helm(?:[-_]?v?\d[\d.]*)?$/u.test(description)) return pid;
    pid = Number.parseInt(description, 10);
  }
  return undefined;
}

/** Returns false if the path cannot be written, or if it is a file and `acceptsFile` returns false. */
function append(path: string, text: string, acceptsFile: () => boolean): boolean {
  try {
    const descriptor = openSync(path, constants.O_WRONLY | constants.O_APPEND | constants.O_NONBLOCK);
    const isAccepted = !fstatSync(descriptor).isFile() || acceptsFile();
    if (isAccepted) appendFileSync(descriptor, text);
    closeSync(descriptor);
    return isAccepted;
  } catch {
    return false;
  }
}

/** Writes to Helm's own standard error, or else to the terminal. Returns whether the text will remain visible. */
export function showThroughHelm(helm: number, text: string): boolean {
  // Unless Helm appends to a file too, its next write overwrites the text.
  const helmAppends = (): boolean => {
    const flags = /^flags:\s*(\d+)/mu.exec(readFileSync(`/proc/${helm}/fdinfo/2`, "utf8"))?.[1] ?? "0";
    return (Number.parseInt(flags, 8) & constants.O_APPEND) !== 0;
  };
  return append(`/proc/${helm}/fd/2`, text, helmAppends) || append("/dev/tty", text, () => false);
}
