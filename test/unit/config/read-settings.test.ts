/** Reading settings from the environment: defaults and error reporting. */
import { describe, expect, it } from "vitest";
import { type ConfigError, readSettings } from "../../../src/config/read-settings.ts";
import { type Settings, KEYS, VARIABLES } from "../../../src/config/variables.ts";

/** The minimal valid configuration. */
const BASE = {
  TENURE_SERVICE: "app-peers.default.svc.cluster.local",
  KUBERNETES_SERVICE_HOST: "10.96.0.1",
  TENURE_DATA_DIR: "/data",
  TENURE_INSECURE_PEERS: "true",
};

function settingsOf(env: Record<string, string>, hostname = "app-0"): Settings {
  const result = readSettings(env, hostname);
  if (result.kind !== "settings") throw new Error(`not settings: ${JSON.stringify(result)}`);
  return result.settings;
}
function errorsOf(env: Record<string, string>): readonly ConfigError[] {
  const result = readSettings(env, "app-0");
  return result.kind === "faults" ? result.faults : [];
}

describe("settings", () => {
  it("have the documented defaults", () => {
    expect(settingsOf(BASE)).toMatchObject({
      group: "app-peers",
      name: "app-0",
      service: "app-peers.default.svc.cluster.local",
      groupLease: { kind: "object", name: "app-peers" },
      groupLeaseDurationMs: null,
      fastRecovery: true,
      podUid: null,
      leaderService: null,
      dataDir: "/data",
      leaseDurationMs: 2_000,
      heartbeatIntervalMs: 400,
      clockDrift: 0.1,
      sigterm: "drain",
      drainTimeoutMs: 10_000,
      maxDrainMs: 30_000,
      applicationTimeoutMs: 20_000,
      renewalTimeoutMs: 4_000,
      maxLeaseStretch: 4,
      maxLocks: 16_384,
      priority: 0,
      priorityTakeoverDelayMs: null,
      handoverOnApiLoss: false,
      verifyRollouts: false,
      witness: false,
      trialDurationMs: 10_000,
      leaderLabel: false,
      leaderDeletionCost: null,
      priorityKey: null,
      priorityMap: null,
      jobName: null,
      locksOnly: false,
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

  it.each([
    [{ TENURE_LEASE_DURATION: "300ms" }, 3_000],
    [{ TENURE_LEASE_DURATION: "15s" }, 30_000],
    [{ TENURE_APPLICATION_TIMEOUT: "20s" }, 20_000],
    [{ TENURE_APPLICATION_TIMEOUT: "0" }, 0],
  ])("derive the renewal timeout from %j", (env, expectedMs) => {
    expect(settingsOf({ ...BASE, ...env }).renewalTimeoutMs).toBe(expectedMs);
  });

  it.each([
    ["10s", 10_000],
    ["70s", 70_000],
    ["0", 0],
  ])("limit an extended drain to a drain timeout of %s that is set", (timeout, expectedMs) => {
    expect(settingsOf({ ...BASE, TENURE_DRAIN_TIMEOUT: timeout }).maxDrainMs).toBe(expectedMs);
  });

  it.each([
    [{ TENURE_PRIORITY_KEY: "b" }, 50],
    [{ TENURE_PRIORITY_KEY: "c" }, 0],
    [{}, 0],
    [{ TENURE_PRIORITY_KEY: "b", TENURE_PRIORITY: "0" }, 0],
  ])("derive the priority from %j", (env, expected) => {
    expect(settingsOf({ ...BASE, TENURE_PRIORITY_MAP: "a=100, b = 50,", ...env }).priority).toBe(expected);
  });

  it.each(["a", "a=", "=1", "a=1=2", "a=101", "a=1,a=2", "a=1 b=2"])("reject the priority map %j", (map) => {
    expect(errorsOf({ ...BASE, TENURE_PRIORITY_MAP: map })).toMatchObject([{ name: "TENURE_PRIORITY_MAP" }]);
  });

  it("make a Job's pod locks-only by default", () => {
    const job = { ...BASE, TENURE_JOB_NAME: "report-1" };
    expect(settingsOf(job).locksOnly).toBe(true);
    expect(settingsOf({ ...job, TENURE_LOCKS_ONLY: "false" }).locksOnly).toBe(false);
  });

  /** Valid values other than the defaults. */
  const NON_DEFAULTS: { readonly [K in keyof Settings]?: readonly [text: string, value: Settings[K]] } = {
    group: ["orders", "orders"],
    name: ["db-7d4b9c-x2x4z", "db-7d4b9c-x2x4z"],
    service: ["Db.test.", "db.test"],
    groupLease: ["file:/run/group", { kind: "file", path: "/run/group" }],
    groupLeaseDurationMs: ["15s", 15_000],
    fastRecovery: ["false", false],
    podUid: ["0e1f-4c43", "0e1f-4c43"],
    leaderService: ["orders-leader", "orders-leader"],
    dataDir: ["data", "data"],
    leaseDurationMs: ["1.5s", 1_500],
    heartbeatIntervalMs: ["100ms", 100],
    clockDrift: ["0.05", 0.05],
    sigterm: ["handover", "handover"],
    drainTimeoutMs: ["0", 0],
    applicationTimeoutMs: ["1m", 60_000],
    renewalTimeoutMs: ["7s", 7_000],
    maxLeaseStretch: ["1", 1],
    maxLocks: ["65536", 65_536],
    priority: ["100", 100],
    priorityTakeoverDelayMs: ["30s", 30_000],
    handoverOnApiLoss: ["true", true],
    verifyRollouts: ["true", true],
    trialDurationMs: ["5s", 5_000],
    leaderLabel: ["true", true],
    leaderDeletionCost: ["1000", 1_000],
    priorityKey: ["v1.2_RC", "v1.2_RC"],
    priorityMap: ["eu-1a=100", new Map([["eu-1a", 100]])],
    jobName: ["report-1", "report-1"],
    locksOnly: ["true", true],
    witness: ["false", false],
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

  it("are taken from variables", () => {
    const given = KEYS.filter((key) => key in NON_DEFAULTS);
    const env = Object.fromEntries(given.map((key) => [VARIABLES[key].name, NON_DEFAULTS[key]?.[0] ?? ""]));
    expect(settingsOf(env)).toMatchObject(Object.fromEntries(given.map((key) => [key, NON_DEFAULTS[key]?.[1]])));
  });

  it("are treated as unset when empty", () => {
    const env = { ...BASE, TENURE_GROUP: "", TENURE_LEASE_DURATION: "", TENURE_TLS_DIR: "", TENURE_NONSENSE: "" };
    expect(settingsOf(env)).toEqual(settingsOf(BASE));
    expect(errorsOf({ ...BASE, TENURE_DATA_DIR: "" })).toMatchObject([{ name: "TENURE_DATA_DIR", given: null }]);
  });

  it("take the name from a hostname that is fully qualified", () => {
    expect(settingsOf(BASE, "app-2.app-peers.default.svc.cluster.local").name).toBe("app-2");
  });

  it("do not require a Service when the group lease is a directory", () => {
    const { TENURE_SERVICE: _, ...withoutService } = BASE;
    expect(settingsOf({ ...withoutService, TENURE_GROUP_LEASE: "file:g" })).toMatchObject({ service: "localhost" });
    expect(errorsOf(withoutService)).toMatchObject([{ name: "TENURE_SERVICE" }]);
  });

  it("derive the heartbeat interval from the lease duration given", () => {
    expect(settingsOf({ ...BASE, TENURE_LEASE_DURATION: "300ms" }).heartbeatIntervalMs).toBe(60);
    // Two intervals must fit into the usable lease, which a high drift shortens.
    expect(settingsOf({ ...BASE, TENURE_CLOCK_DRIFT: "0.49" }).heartbeatIntervalMs).toBe(250);
  });
});

describe("configuration errors", () => {
  it("list every required setting for an empty environment", () => {
    const errors = errorsOf({});
    expect(errors.map((error) => error.name).toSorted()).toEqual([
      "TENURE_DATA_DIR",
      "TENURE_SERVICE",
      "TENURE_TLS_DIR",
    ]);
    for (const error of errors) expect(error.given).toBeNull();
  });

  it("are reported together, each with the given and the allowed values", () => {
    const env = { ...BASE, TENURE_LEASE_DURATION: "2000", TENURE_PRIORITY: "101", TENURE_LOGLEVEL: "debug" };
    const errors = errorsOf({ ...env, TENURE_CLOCK_DRIFT: "0.5", TENURE_NAME: "Web" });
    expect(errors.map(({ name, given }) => [name, given])).toEqual([
      ["TENURE_LOGLEVEL", "debug"],
      ["TENURE_NAME", "Web"],
      ["TENURE_LEASE_DURATION", "2000"],
      ["TENURE_CLOCK_DRIFT", "0.5"],
      ["TENURE_PRIORITY", "101"],
    ]);
    for (const error of errors) {
      expect(error.problem).not.toBe("");
      expect(error.allowed).not.toBe("");
    }
  });

  it("point out a missing unit", () => {
    const [error] = errorsOf({ ...BASE, TENURE_LEASE_DURATION: "2000" });
    expect(error?.problem).toBe("missing unit; use, for example, 2000ms or 2000s");
  });

  it("state that the lock API must listen on loopback", () => {
    const [error] = errorsOf({ ...BASE, TENURE_HTTP_HOST: "0.0.0.0" });
    expect(error?.allowed).toContain("localhost only");
  });

  it("do not depend on the prototype of objects", () => {
    expect(errorsOf({ ...BASE, TENURE___PROTO__: "x" })).toMatchObject([{ name: "TENURE___PROTO__" }]);
  });
});
