/** Finds a process that another one has started. Not every kernel lists the children in /proc. */
import { execFileSync } from "node:child_process";

/** Throws if the process has no child. */
export function childOf(pid: number | undefined): number {
  return Number(execFileSync("pgrep", ["--oldest", "--parent", String(pid)], { encoding: "utf8" }));
}
