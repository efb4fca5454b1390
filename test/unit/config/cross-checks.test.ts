/** Rules that involve several settings, tested on both sides of each bound. */
import { describe, expect, it } from "vitest";
import { type ConfigError, readSettings } from "../../../src/config/read-settings.ts";

const BASE = { TENURE_SERVICE: "app.test", TENURE_GROUP_LEASE: "file:/run/group", TENURE_DATA_DIR: "/data" };

/** `settings` is a space-separated list of `NAME=value`, without the TENURE_ prefix. */
function errorsOf(settings: string): readonly ConfigError[] {
  const given = settings.split(" ").map((each) => each.split("=", 2));
  const env = { ...BASE, ...Object.fromEntries(given.map(([name, value = ""]) => [`TENURE_${name}`, value])) };
  const result = readSettings(env, "app-0");
  return result.kind === "faults" ? result.faults : [];
}
const invalidNames = (settings: string): readonly string[] => errorsOf(settings).map(({ name }) => name);
const INSECURE = "INSECURE_PEERS=true";

describe("two heartbeat intervals must fit into the usable lease", () => {
  // A lease of 1100 ms and a drift of 0.1 give a usable lease of exactly 900 ms.
  it.each([
    ["1100ms", "449ms", "0.1", []],
    ["1100ms", "450ms", "0.1", ["TENURE_HEARTBEAT_INTERVAL"]],
    ["1100ms", "451ms", "0.1", ["TENURE_HEARTBEAT_INTERVAL"]],
    ["1100ms", "449ms", "0.11", ["TENURE_HEARTBEAT_INTERVAL"]],
    ["300ms", "10ms", "0.399", []],
    ["300ms", "9ms", "0.1", ["TENURE_HEARTBEAT_INTERVAL"]],
    ["299ms", "200ms", "0.1", ["TENURE_LEASE_DURATION"]],
  ])("lease %s, heartbeat %s, drift %s", (lease, heartbeat, drift, names) => {
    const durations = `LEASE_DURATION=${lease} HEARTBEAT_INTERVAL=${heartbeat} CLOCK_DRIFT=${drift}`;
    expect(invalidNames(`${INSECURE} ${durations}`)).toEqual(names);
  });

  it("reports the maximum interval and the settings that determine it", () => {
    const [error] = errorsOf(`${INSECURE} LEASE_DURATION=1100ms HEARTBEAT_INTERVAL=450ms`);
    expect(error?.given).toBe("450ms");
    expect(error?.allowed).toBe("at most 449ms, with a lease duration of 1100ms and a clock drift of 0.1");
  });

  it("always holds for the default heartbeat interval", () => {
    expect(invalidNames(`${INSECURE} LEASE_DURATION=300ms CLOCK_DRIFT=0.399999`)).toEqual([]);
  });
});

describe("ports must differ", () => {
  it.each([
    ["HTTP_PORT=7400", ["TENURE_HTTP_PORT"]],
    ["PEER_PORT=4040", ["TENURE_PEER_PORT"]],
    ["OPS_PORT=7400", ["TENURE_OPS_PORT"]],
    ["HTTP_PORT=9000 OPS_PORT=9000", ["TENURE_OPS_PORT"]],
    ["HTTP_PORT=0 OPS_PORT=0 PEER_PORT=0", []],
    ["HTTP_PORT=1 OPS_PORT=1 PEER_PORT=1", ["TENURE_PEER_PORT", "TENURE_OPS_PORT", "TENURE_OPS_PORT"]],
  ])("%s", (ports, names) => {
    expect(invalidNames(`${INSECURE} ${ports}`)).toEqual(names);
  });

  it("blames the port that was set explicitly, not the default", () => {
    expect(errorsOf(`${INSECURE} HTTP_PORT=9464`)).toMatchObject([
      { given: "9464", problem: "conflicts with TENURE_OPS_PORT" },
    ]);
  });
});

describe("TLS between peers must be configured or explicitly disabled", () => {
  it.each([
    [INSECURE, []],
    ["TLS_DIR=/tls", []],
    ["TLS_DIR=/tls INSECURE_PEERS=false", []],
    ["NAME=a", ["TENURE_TLS_DIR"]],
    ["INSECURE_PEERS=false", ["TENURE_TLS_DIR"]],
    ["TLS_DIR=/tls INSECURE_PEERS=true", ["TENURE_INSECURE_PEERS"]],
    ["INSECURE_PEERS=maybe", ["TENURE_INSECURE_PEERS"]],
    ["TLS_DIR=a\0b", ["TENURE_TLS_DIR"]],
  ])("%s", (settings, names) => {
    expect(invalidNames(settings)).toEqual(names);
  });

  it("suggests both remedies", () => {
    const [error] = errorsOf("NAME=a");
    expect(error?.given).toBeNull();
    expect(error?.allowed).toContain("TENURE_INSECURE_PEERS=true");
    expect(error?.allowed).toContain("tls.crt, tls.key and ca.crt");
  });
});

describe("the group lease", () => {
  it.each([
    ["LEASE_DURATION=2s GROUP_LEASE_DURATION=4s", []],
    ["LEASE_DURATION=2001ms GROUP_LEASE_DURATION=4s", ["TENURE_GROUP_LEASE_DURATION"]],
    ["LEASE_DURATION=1h", []],
  ])("lasts at least twice as long as the leader lease: %s", (durations, names) => {
    expect(invalidNames(`${INSECURE} ${durations}`)).toEqual(names);
  });

  it("must be a file outside a pod", () => {
    const [error] = errorsOf(`${INSECURE} GROUP_LEASE=orders`);
    expect(error).toMatchObject({ name: "TENURE_GROUP_LEASE", given: "orders" });
    expect(error?.allowed).toContain("file:PATH");
    expect(error?.allowed).toContain("For a group that already exists, use its directory");
    expect(errorsOf(`${INSECURE} GROUP_LEASE=`)).toEqual([{ ...error, given: null }]);
    const env = { ...BASE, TENURE_INSECURE_PEERS: "true", TENURE_GROUP_LEASE: "", KUBERNETES_SERVICE_HOST: "::1" };
    expect(readSettings(env, "app-0").kind).toBe("settings");
  });
});

it("a witness cannot be locks-only", () => {
  expect(invalidNames(`${INSECURE} WITNESS=true`)).toEqual([]);
  expect(invalidNames(`${INSECURE} WITNESS=true LOCKS_ONLY=true`)).toEqual(["TENURE_WITNESS"]);
});

describe("TENURE_MAX_MEMBERS", () => {
  it.each(["VERIFY_ROLLOUTS=true", "WITNESS=true", "LOCKS_ONLY=true", "JOB_NAME=migrate"])(
    "is refused with %s",
    (other) => {
      expect(invalidNames(`${INSECURE} MAX_MEMBERS=16 ${other}`)).toContain("TENURE_MAX_MEMBERS");
      expect(invalidNames(`${INSECURE} ${other}`)).not.toContain("TENURE_MAX_MEMBERS");
    },
  );

  it("is accepted from 3 to 50", () => {
    const isValid = (value: number) => invalidNames(`${INSECURE} MAX_MEMBERS=${value}`).length === 0;
    expect([2, 3, 50, 51].map(isValid)).toEqual([false, true, true, false]);
  });
});
