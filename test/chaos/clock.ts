/**
 * The clock of a pod: the real clock, a clock that runs 9% fast or slow (the drift bound is 10%), or a clock whose wall
 * time can be stepped.
 *
 * A slow pod also gets a frozen /proc/uptime. The holder uses the faster of its two clocks and faketime fakes only one,
 * so the lease would otherwise expire at the real rate.
 */
import { writeFileSync } from "node:fs";
import { Prng } from "../simulation/engine/prng.ts";
import type { FaultKind } from "./kinds.ts";
import { faketimeLibrary, type MissingCapabilities, skipReason } from "./capabilities.ts";

export type ClockProfile =
  | { readonly kind: "true" }
  | { readonly kind: "rate"; readonly rate: number }
  /** `file` contains the offset of the wall clock. */
  | { readonly kind: "stepped"; readonly file: string };

export const TRUE_CLOCK: ClockProfile = { kind: "true" };
const FAST = 1.09;
export const SLOW = 0.91;

/** Assigns one slow, one fast and one stepped clock by seed, if there are enough pods and those faults are enabled. */
export function clocksOf(
  names: readonly string[],
  seed: number,
  kinds: readonly FaultKind[],
  missing: MissingCapabilities,
  fileOf: (name: string) => string,
  slow = SLOW,
): ReadonlyMap<string, ClockProfile> {
  const prng = new Prng(seed);
  const order = names.toSorted().map((name) => ({ name, place: prng.next() }));
  const free = order.toSorted((a, b) => a.place - b.place).map(({ name }) => name);
  const clocks = new Map<string, ClockProfile>();
  const wants = (kind: FaultKind): boolean => kinds.includes(kind) && skipReason(kind, missing) === null;
  for (const rate of wants("clock-rate") ? [slow, FAST] : []) {
    const name = free.pop();
    if (name !== undefined) clocks.set(name, { kind: "rate", rate });
  }
  const name = wants("wall-step") ? free.pop() : undefined;
  if (name !== undefined) clocks.set(name, { kind: "stepped", file: fileOf(name) });
  return clocks;
}

/** Returns the rate of the clock relative to real time. */
export function rateOf(clock: ClockProfile): number {
  return clock.kind === "rate" ? clock.rate : 1;
}

/**
 * Returns the command prefix that runs a process with this clock.
 * @param frozenUptime the file to mount over a slow pod's /proc/uptime, or null without mount namespaces
 */
export function underClock(clock: ClockProfile, frozenUptime: string | null): readonly string[] {
  if (clock.kind === "true") return [];
  const library = `LD_PRELOAD=${faketimeLibrary() ?? ""}`;
  if (clock.kind === "stepped") {
    // Cache the offset for a second, because reading the file is much slower than reading the clock.
    const settings = [`FAKETIME_TIMESTAMP_FILE=${clock.file}`, "FAKETIME_CACHE_DURATION=1", "DONT_FAKE_MONOTONIC=1"];
    return ["env", library, ...settings];
  }
  const faked = ["env", library, `FAKETIME=+0 x${clock.rate}`];
  if (clock.rate >= 1 || frozenUptime === null) return faked;
  const mount = `mount --bind ${frozenUptime} /proc/uptime && exec "$@"`;
  return ["unshare", "--mount", "sh", "-c", mount, "sh", ...faked];
}

/** Steps the wall clock of the pods that read this file. */
export function stepWallClock(file: string, seconds: number): void {
  writeFileSync(file, `${seconds < 0 ? "" : "+"}${seconds}s\n`);
}
