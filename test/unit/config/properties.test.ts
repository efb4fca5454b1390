/** Property tests: any environment yields either valid settings or actionable errors. */
import { assert, constantFrom, dictionary, oneof, property, string, type Arbitrary } from "fast-check";
import { describe, expect, it } from "vitest";
import { renderConfigErrors } from "../../../src/cli/config-errors.ts";
import { readSettings } from "../../../src/config/read-settings.ts";
import { KEYS, VARIABLES } from "../../../src/config/variables.ts";

const names = constantFrom(...KEYS.map((key) => VARIABLES[key].name));
const plausibleTexts = constantFrom("2s", "300ms", "0.1", "3", "0", "app-0", "app.test", "/data", "127.0.0.1", "true");
const anyText = string({ unit: "binary", maxLength: 40 });
const envs: Arbitrary<Record<string, string>> = dictionary(
  oneof(
    names,
    names,
    anyText,
    anyText.map((text) => `TENURE_${text}`),
  ),
  oneof(plausibleTexts, anyText),
);

describe("readSettings", () => {
  it("never throws, and every error has a variable, a problem and the allowed values", async () => {
    const seen = new Set<string>();
    await assert(
      property(envs, anyText, (env, hostname) => {
        const result = readSettings(env, hostname);
        seen.add(result.kind);
        if (result.kind !== "faults") return;
        expect(result.faults.length).toBeGreaterThan(0);
        for (const error of result.faults) {
          expect(error.name in env || KEYS.some((key) => VARIABLES[key].name === error.name)).toBe(true);
          expect(error.problem).not.toBe("");
          expect(error.allowed).not.toBe("");
        }
        expect(renderConfigErrors(result.faults).split("\n")).toHaveLength(4 * result.faults.length + 1);
      }),
      { numRuns: 1_000 },
    );
    expect(seen).toContain("faults");
  });

  it("returns either errors or settings that satisfy the timing rules for plausible values", async () => {
    const base = {
      TENURE_SERVICE: "app.test",
      TENURE_DATA_DIR: "/data",
      TENURE_INSECURE_PEERS: "true",
      TENURE_GROUP_LEASE: "file:g",
    };
    const durations = constantFrom("300ms", "1s", "2s", "10ms", "400ms", "1h", "90ms");
    const drifts = constantFrom("0.01", "0.1", "0.3", "0.49");
    const counts = { settings: 0, faults: 0 };
    await assert(
      property(durations, durations, drifts, (lease, heartbeat, drift) => {
        const own = { TENURE_LEASE_DURATION: lease, TENURE_HEARTBEAT_INTERVAL: heartbeat, TENURE_CLOCK_DRIFT: drift };
        const result = readSettings({ ...base, ...own }, "x");
        counts[result.kind] += 1;
        if (result.kind !== "settings") return;
        const { leaseDurationMs, heartbeatIntervalMs, clockDrift } = result.settings;
        expect(leaseDurationMs).toBeGreaterThanOrEqual(300);
        expect((leaseDurationMs * (1 - clockDrift)) / (1 + clockDrift)).toBeGreaterThan(2 * heartbeatIntervalMs);
      }),
      { numRuns: 300 },
    );
    expect(counts.settings).toBeGreaterThan(0);
    expect(counts.faults).toBeGreaterThan(0);
  });
});
