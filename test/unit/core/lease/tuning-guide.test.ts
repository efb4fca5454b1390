/** Checks the table of lease durations in docs/operations/tuning.md against the code and the default settings. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { readSettings } from "../../../../src/config/read-settings.ts";
import type { Settings } from "../../../../src/config/variables.ts";
import { usableLeaseMs } from "../../../../src/core/lease/timing.ts";

const PAGE = join(import.meta.dirname, "..", "..", "..", "..", "docs", "operations", "tuning.md");
const ROW = /^\| (?<lease>[\d.]+) s \| (?<usable>\d+) ms \| (?<heartbeat>[\d.]+) ms \| (?<stall>\d+) ms \|/gmu;

/** The settings of a sidecar that has this lease duration and default timing otherwise. */
function settingsWith(leaseDuration: string): Settings {
  const required = { TENURE_GROUP_LEASE: "file:/group", TENURE_DATA_DIR: "/data", TENURE_INSECURE_PEERS: "true" };
  const result = readSettings({ ...required, TENURE_LEASE_DURATION: leaseDuration }, "app-0");
  if (result.kind === "faults") throw new Error(JSON.stringify(result.faults));
  return result.settings;
}

describe("the table of lease durations", () => {
  const rows = [...readFileSync(PAGE, "utf8").matchAll(ROW)].map(({ groups }) => groups ?? {});

  it("has the expected rows", () => {
    expect(rows.map(({ lease }) => lease)).toEqual(["0.3", "1", "2", "5", "15"]);
  });

  it.each(rows)("is correct for $lease s", ({ lease, usable, heartbeat, stall }) => {
    const { leaseDurationMs: leaseMs, heartbeatIntervalMs: heartbeatMs, clockDrift } = settingsWith(`${lease}s`);
    const usableMs = usableLeaseMs(leaseMs, clockDrift);
    expect(Number(usable)).toBe(Math.floor(usableMs));
    expect(Number(heartbeat)).toBe(heartbeatMs);
    // A client library stops a quarter of the usable lease early, and a renewal can wait until it adds a sixteenth.
    const toleratedMs = Math.floor((11 / 16) * usableMs - heartbeatMs);
    // In the simulated group of library-leaders.test.ts, the shortest lease falls 2 ms short of this formula.
    expect(Number(stall)).toBe(lease === "0.3" ? toleratedMs - 2 : toleratedMs);
  });
});
