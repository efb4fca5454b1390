/** Settings from the environment: defaults, and all faults at once. */
import { describe, expect, it } from "vitest";
import { type ConfigError, readSettings } from "../../../src/config/read-settings.ts";
import type { Settings } from "../../../src/config/variables.ts";
import { KEYS, VARIABLES } from "../../../src/config/variables.ts";

/** The least that starts a sidecar. */
const BASE = {
  TENURE_SERVICE: "app-peers.default.svc.cluster.local",
  KUBERNETES_SERVICE_HOST: "10.96.0.1",
  TENURE_DATA_DIR: "/data",
  TENURE_INSECURE_PEERS: "true",
};

function settingsOf(env: Record<string, string>, hostname = "app-0"): Settings {
  const reading = readSettings(env, hostname);
  if (reading.kind !== "settings") throw new Error(`not settings: ${JSON.stringify(reading)}`);
  return reading.settings;
}
function faultsOf(env: Record<string, string>): readonly ConfigError[] {
  const reading = readSettings(env, "app-0");
  return reading.kind === "faults" ? reading.faults : [];
}

describe("settings", () => {
  it("have the defaults of the contract", () => {
    expect(settingsOf(BASE)).toEqual({
      group: "app-peers",
      name: "app-0",
      service: "app-peers.default.svc.cluster.local",
      groupLease: { kind: "object", name: "app-peers" },
      groupLeaseDurationMs: null,
      podUid: null,
      leaderService: null,
      dataDir: "/data",
      leaseDurationMs: 2_000,
      heartbeatIntervalMs: 400,
      clockDrift: 0.1,
      sigterm: "drain",
      drainTimeoutMs: 10_000,
      applicationTimeoutMs: 20_000,
      priority: 0,
      peerHost: "::",
      peerPort: 7400,
      httpHost: "127.0.0.1",
      httpPort: 4040,
      httpSocket: null,
      opsHost: "::",
      opsPort: 9464,
      tlsDir: null,
      insecurePeers: true,
      dnsServer: null,
      logLevel: "info",
    });
  });

  /** One legal value of each, other than its default. */
  const OTHERS: { readonly [K in keyof Settings]: readonly [text: string, value: Settings[K]] } = {
    group: ["orders", "orders"],
    name: ["db-7d4b9c-x2x4z", "db-7d4b9c-x2x4z"],
    service: ["Db.test.", "db.test"],
    groupLease: ["file:/run/group", { kind: "file", path: "/run/group" }],
    groupLeaseDurationMs: ["15s", 15_000],
    podUid: ["0e1f-4c43", "0e1f-4c43"],
    leaderService: ["orders-leader", "orders-leader"],
    dataDir: ["data", "data"],
    leaseDurationMs: ["1.5s", 1_500],
    heartbeatIntervalMs: ["100ms", 100],
    clockDrift: ["0.05", 0.05],
    sigterm: ["handover", "handover"],
    drainTimeoutMs: ["0", 0],
    applicationTimeoutMs: ["1m", 60_000],
    priority: ["100", 100],
    peerHost: ["10.0.0.1", "10.0.0.1"],
    peerPort: ["7500", 7500],
    httpHost: ["::1", "::1"],
    httpPort: ["0", 0],
    httpSocket: ["/run/tenure.sock", "/run/tenure.sock"],
    opsHost: ["localhost", "localhost"],
    opsPort: ["0", 0],
    tlsDir: ["/tls", "/tls"],
    insecurePeers: ["false", false],
    dnsServer: ["127.0.0.1:5353", "127.0.0.1:5353"],
    logLevel: ["silent", "silent"],
  };
  const expected = Object.fromEntries(KEYS.map((key) => [key, OTHERS[key][1]]));

  it("are taken from variables", () => {
    expect(settingsOf(Object.fromEntries(KEYS.map((key) => [VARIABLES[key].name, OTHERS[key][0]])))).toEqual(expected);
  });

  it("count as not set when empty", () => {
    const env = { ...BASE, TENURE_GROUP: "", TENURE_LEASE_DURATION: "", TENURE_TLS_DIR: "", TENURE_NONSENSE: "" };
    expect(settingsOf(env)).toEqual(settingsOf(BASE));
    expect(faultsOf({ ...BASE, TENURE_DATA_DIR: "" })).toMatchObject([{ name: "TENURE_DATA_DIR", given: null }]);
  });

  it("take the name from a hostname that is fully qualified", () => {
    expect(settingsOf(BASE, "app-2.app-peers.default.svc.cluster.local").name).toBe("app-2");
  });

  it("need no service for a group in a directory, which is on one machine", () => {
    const { TENURE_SERVICE: _, ...trial } = BASE;
    expect(settingsOf({ ...trial, TENURE_GROUP_LEASE: "file:g" })).toMatchObject({ service: "localhost" });
    expect(faultsOf(trial)).toMatchObject([{ name: "TENURE_SERVICE" }]);
  });

  it("derive the heartbeat interval from the lease duration given", () => {
    expect(settingsOf({ ...BASE, TENURE_LEASE_DURATION: "300ms" }).heartbeatIntervalMs).toBe(60);
    // Two of them have to fit into what such clocks leave of the lease.
    expect(settingsOf({ ...BASE, TENURE_CLOCK_DRIFT: "0.49" }).heartbeatIntervalMs).toBe(250);
  });
});

describe("faults", () => {
  it("name every required setting when there is nothing", () => {
    const faults = faultsOf({});
    expect(faults.map((fault) => fault.name).toSorted()).toEqual([
      "TENURE_DATA_DIR",
      "TENURE_SERVICE",
      "TENURE_TLS_DIR",
    ]);
    for (const fault of faults) expect(fault.given).toBeNull();
  });

  it("are reported together, each with what was given and what is allowed", () => {
    const env = { ...BASE, TENURE_LEASE_DURATION: "2000", TENURE_PRIORITY: "101", TENURE_LOGLEVEL: "debug" };
    const faults = faultsOf({ ...env, TENURE_CLOCK_DRIFT: "0.5", TENURE_NAME: "Web" });
    expect(faults.map(({ name, given }) => [name, given])).toEqual([
      ["TENURE_LOGLEVEL", "debug"],
      ["TENURE_NAME", "Web"],
      ["TENURE_LEASE_DURATION", "2000"],
      ["TENURE_CLOCK_DRIFT", "0.5"],
      ["TENURE_PRIORITY", "101"],
    ]);
    for (const fault of faults) {
      expect(fault.problem).not.toBe("");
      expect(fault.allowed).not.toBe("");
    }
  });

  it("say of a bare number that its unit is missing", () => {
    const [fault] = faultsOf({ ...BASE, TENURE_LEASE_DURATION: "2000" });
    expect(fault?.problem).toBe("a number without its unit: add one, as in 2000ms or 2000s");
  });

  it("say of a public lock API that it is for localhost only", () => {
    const [fault] = faultsOf({ ...BASE, TENURE_HTTP_HOST: "0.0.0.0" });
    expect(fault?.allowed).toContain("localhost only");
  });

  it("do not depend on the prototype of objects", () => {
    expect(faultsOf({ ...BASE, TENURE___PROTO__: "x" })).toMatchObject([{ name: "TENURE___PROTO__" }]);
  });
});
