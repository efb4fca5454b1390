/** Probes which faults this machine can inject, and explains why the others are unavailable. */
import { globSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { unreachable } from "../../src/base/assert.ts";
import { type FaultKind, type Capability, CAPABILITIES, rowOf } from "./kinds.ts";
import { tryRun } from "./shell.ts";
import { throttleRoot } from "./throttle.ts";

export type MissingCapabilities = ReadonlyMap<Capability, string>;

/** @param runName the name prefix of the resources that the probes create */
export function missingCapabilities(runName: string, loopback: boolean): MissingCapabilities {
  const missing = new Map<Capability, string>();
  for (const capability of CAPABILITIES) {
    const reason = capability === "namespaces" && loopback ? "disabled by --loopback" : probe(capability, runName);
    if (reason !== null) missing.set(capability, reason);
  }
  return missing;
}

/** Returns why this fault cannot be injected on this machine, or null if it can. */
export function skipReason(kind: FaultKind, missing: MissingCapabilities): string | null {
  for (const capability of rowOf(kind).needs) {
    const reason = missing.get(capability);
    if (reason !== undefined) return reason;
  }
  return null;
}

export function faketimeLibrary(): string | null {
  return globSync("/usr/lib/*/faketime/libfaketimeMT.so.1")[0] ?? null;
}

function probe(capability: Capability, runName: string): string | null {
  switch (capability) {
    case "namespaces":
      return probeNamespaces(`${runName}t`);
    case "strace": {
      const traced = tryRun(["strace", "-f", "-qq", "-e", "trace=fsync", "-o", "/dev/null", "true"]);
      return traced ? null : "needs strace with ptrace permission";
    }
    case "faketime":
      return faketimeLibrary() === null ? "needs faketime" : null;
    case "loop":
      return probeLoopDevices();
    case "cpu-cgroup": {
      const root = throttleRoot();
      const group = join(root ?? "", `${runName}t`);
      const works = root !== null && tryRun(["mkdir", group]) && tryRun(["rmdir", group]);
      return works ? null : "needs permission to create a CPU cgroup";
    }
    default:
      return unreachable(capability);
  }
}

function probeNamespaces(space: string): string | null {
  if (!tryRun(["ip", "-Version"])) return "needs iproute2";
  if (!tryRun(["ip", "netns", "add", space])) return "needs root to create network namespaces";
  const enter = ["nsenter", `--net=/run/netns/${space}`];
  const bridged = tryRun(["ip", "-n", space, "link", "add", "br0", "type", "bridge"]);
  const filtered =
    tryRun([...enter, "nft", "add", "table", "bridge", "t"]) &&
    tryRun([...enter, "nft", "add", "chain", "bridge", "t", "f", "{ type filter hook forward priority 0 ; }"]) &&
    tryRun([...enter, "nft", "add", "rule", "bridge", "t", "f", "numgen random mod 100 < 30 counter drop"]);
  tryRun(["ip", "netns", "delete", space]);
  if (!bridged) return "needs a kernel with bridges";
  return filtered ? null : "needs nft, and a kernel that filters on bridges";
}

function probeLoopDevices(): string | null {
  const directory = mkdtempSync(join(tmpdir(), "tenure-chaos-try-"));
  const image = join(directory, "image");
  try {
    writeFileSync(image, Buffer.alloc(1_048_576));
    const works =
      tryRun(["mkfs.ext4", "-q", image]) &&
      tryRun(["mount", "-o", "loop", image, directory]) &&
      tryRun(["umount", directory]) &&
      tryRun(["perl", "-e", "1"]);
    return works ? null : "needs root, mkfs.ext4, perl and loop devices";
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
