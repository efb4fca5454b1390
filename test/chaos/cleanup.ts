/**
 * Removes the processes, mounts, loop devices, namespaces, cgroups and directories that a run has created. It touches
 * only resources that carry the run's name.
 *
 * The test bed starts this file as a separate program, which cleans up when its standard input closes. That happens
 * both at the normal end of a run and when the test bed is killed.
 */
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { throttleRoot } from "./throttle.ts";
import { tryRun } from "./shell.ts";

const NAMESPACES = "/run/netns";

export function cleanUp(runName: string, directory: string): void {
  killProcesses(runName);
  for (const path of mountsBelow(directory)) tryRun(["umount", path]);
  // Detach the loop devices first, because their images keep the enclosing file system busy.
  for (const device of loopsBelow(directory)) tryRun(["losetup", "--detach", device]);
  for (const path of mountsBelow(directory)) if (!tryRun(["umount", path])) tryRun(["umount", "--lazy", path]);
  for (const name of listed(NAMESPACES)) if (name.startsWith(runName)) tryRun(["ip", "netns", "delete", name]);
  const groups = throttleRoot();
  for (const name of groups === null ? [] : listed(groups)) {
    if (name.startsWith(runName)) tryRun(["rmdir", join(groups ?? "", name)]);
  }
  rmSync(directory, { recursive: true, force: true });
}

/** Repeats until no process remains, because a process may spawn another during the scan. */
function killProcesses(runName: string): void {
  for (let tries = 0; tries < 100; tries += 1) {
    const found = processesOf(runName);
    if (found.length === 0) return;
    for (const pid of found) {
      try {
        process.kill(pid, "SIGKILL");
      } catch {
        // The process has already exited.
      }
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
  }
}

/** Excludes zombies, whose environment is empty. */
export function processesOf(runName: string): readonly number[] {
  return listed("/proc").flatMap((name) => {
    const pid = Number(name);
    if (!Number.isInteger(pid) || pid === process.pid) return [];
    try {
      const environment = readFileSync(`/proc/${pid}/environ`, "latin1");
      return environment.split("\0").includes(`CHAOS_RUN=${runName}`) ? [pid] : [];
    } catch {
      return [];
    }
  });
}

/** Returns the innermost mounts first. */
function mountsBelow(directory: string): readonly string[] {
  const paths = readFileSync("/proc/self/mounts", "utf8")
    .split("\n")
    .map((line) => line.split(" ")[1] ?? "");
  return paths.filter((path) => path === directory || path.startsWith(`${directory}/`)).toReversed();
}

function loopsBelow(directory: string): readonly string[] {
  return listed("/sys/block").flatMap((name) => {
    try {
      const file = readFileSync(`/sys/block/${name}/loop/backing_file`, "utf8").trim();
      return file.startsWith(`${directory}/`) ? [`/dev/${name}`] : [];
    } catch {
      return [];
    }
  });
}

function listed(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

if (import.meta.main) {
  const [runName = "", directory = ""] = process.argv.slice(2);
  if (runName === "" || directory === "") throw new Error("usage: cleanup.ts RUN DIRECTORY");
  // A terminal signals the whole process group, and the cleanup must survive that.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => undefined);
  process.stdin.on("end", () => cleanUp(runName, directory)).resume();
}
