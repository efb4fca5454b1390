/** The table of settings has the released names and valid defaults. */
import { describe, expect, it } from "vitest";
import { KEYS, VARIABLES } from "../../../src/config/variables.ts";

describe("the table of settings", () => {
  it("contains exactly the released variables", () => {
    const released = `
      GROUP GROUP_LEASE GROUP_LEASE_DURATION NAME POD_UID SERVICE DATA_DIR LEASE_DURATION HEARTBEAT_INTERVAL CLOCK_DRIFT
      SIGTERM DRAIN_TIMEOUT PRIORITY PEER_HOST PEER_PORT HTTP_HOST HTTP_PORT HTTP_SOCKET OPS_HOST OPS_PORT TLS_DIR
      INSECURE_PEERS DNS_SERVER LEADER_SERVICE LOG_LEVEL APPLICATION_TIMEOUT FAST_RECOVERY
      PRIORITY_TAKEOVER_DELAY HANDOVER_ON_API_LOSS VERIFY_ROLLOUTS TRIAL_DURATION LEADER_LABEL LEADER_DELETION_COST
      MAX_LEASE_STRETCH LOCKS_ONLY MAX_LOCKS RENEWAL_TIMEOUT JOB_NAME PRIORITY_KEY PRIORITY_MAP WITNESS`;
    const names = released
      .trim()
      .split(/\s+/)
      .map((name) => `TENURE_${name}`);
    expect(KEYS.map((key) => VARIABLES[key].name).toSorted()).toEqual(names.toSorted());
  });

  it("has defaults that their own types accept", () => {
    for (const key of KEYS) {
      const { default: fallback, type: kind } = VARIABLES[key];
      if (fallback.text !== undefined) expect(kind.parse(fallback.text)).not.toBeUndefined();
    }
  });
});
