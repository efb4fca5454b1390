/** Table-driven tests of the setting types: each input maps to a value or an error. */
import { describe, expect, it } from "vitest";
import { duration, formatDuration } from "../../../src/config/duration.ts";
import {
  booleanType,
  choice,
  dnsName,
  dnsServer,
  fractionBetween,
  groupLeasePlace,
  host,
  integer,
  loopbackHost,
  path,
  port,
  serviceName,
  type SettingType,
  uid,
} from "../../../src/config/setting-types.ts";

const LABEL_63 = "a".repeat(63);

/** `null` marks an input that must be rejected. */
function check<T>(title: string, kind: SettingType<T>, table: Readonly<Record<string, T | null>>): void {
  describe(title, () => {
    it.each(Object.entries(table))("%j is %j", (text, value) => {
      if (value === null) expect(() => kind.parse(text)).toThrow(/\w/u);
      else expect(kind.parse(text)).toEqual(value);
    });
  });
}

check("a duration from 300ms to 1h", duration(300, 3_600_000), {
  "2s": 2_000,
  "300ms": 300,
  "1.5s": 1_500,
  "1m": 60_000,
  "1h": 3_600_000,
  "0.3s": 300,
  "1.001s": 1_001,
  "299ms": null,
  "61m": null,
  "2": null,
  "2000": null,
  "0": null,
  "2S": null,
  "2 s": 2_000,
  " 2s": 2_000,
  "2s\n": 2_000,
  "-2s": null,
  "+2s": null,
  "2sec": null,
  "1d": null,
  "1m30s": 90_000,
  "1m 0.5s 1ms": 60_501,
  "1h0m0s": 3_600_000,
  "1m30": null,
  "1 5s": null,
  x2s: null,
  "2s!3s": null,
  "": null,
  s: null,
  ".5s": 500,
  "1e3ms": null,
  "1000.4ms": 1_000,
  "0x2s": null,
  "9999999999999h": null,
  Infinity: null,
});

check("a duration from 0", duration(0, 10_000), {
  "0": 0,
  "0s": 0,
  "10s": 10_000,
  "1": null,
  "10001ms": null,
});

check("a duration in whole seconds", duration(2_000, 3_600_000, 1_000), {
  "2s": 2_000,
  "5m": 300_000,
  "3000ms": 3_000,
  "1999ms": null,
  "2.5s": null,
  "61m": null,
  "15": null,
});

describe("a duration without a unit", () => {
  it("is rejected with a suggestion", () => {
    expect(() => duration(0, 9).parse("5")).toThrow("missing unit; use, for example, 5ms or 5s");
  });
});

describe("formatDuration", () => {
  it.each([
    [3_600_000, "1h"],
    [90_000, "90s"],
    [120_000, "2m"],
    [1_500, "1500ms"],
    [1_050, "1050ms"],
    [37.5, "37.5ms"],
    [0, "0ms"],
  ])("%d is %s", (durationMs, text) => {
    expect(formatDuration(durationMs)).toBe(text);
  });
});

check("a whole number from 1 to 50", integer(1, 50), {
  "1": 1,
  "50": 50,
  "007": 7,
  "0": null,
  "51": null,
  "-1": null,
  "1.0": null,
  "1e1": null,
  " 1": null,
  "９": null,
  "99999999999999999999": null,
});

check("a fraction", fractionBetween(0, 0.5), {
  "0.10": 0.1,
  ".1": 0.1,
  "0.499": 0.499,
  "0": null,
  "0.0": null,
  "0.5": null,
  "1": null,
  "-0.1": null,
  "10%": null,
  NaN: null,
  "1e-05": 0.000_01,
  ".": null,
});

check("a choice", choice(["drain", "handover"]), {
  drain: "drain",
  handover: "handover",
  Drain: "drain",
  "drain ": null,
  x: null,
});
check("a boolean", booleanType, {
  true: true,
  false: false,
  True: true,
  FALSE: false,
  yes: true,
  off: false,
  "1": true,
  "0": false,
  "2": null,
  maybe: null,
});
check("a port", port, { "0": 0, "7400": 7400, "65535": 65_535, "65536": null, "-1": null, http: null });

check("a path of at most 5 bytes", path("a path", 5), {
  "/data": "/data",
  data: "data",
  "/dät": "/dät",
  "/datas": null,
  "/däta": null,
  "a\0b": null,
});

check("the name of a pod or a group", dnsName, {
  app: "app",
  "app-1.x": "app-1.x",
  "app-7d4b9c-x2x4z": "app-7d4b9c-x2x4z",
  [LABEL_63]: LABEL_63,
  [`a${LABEL_63}`]: null,
  [Array.from({ length: 4 }, () => LABEL_63).join(".")]: null,
  App: null,
  "-app": null,
  "app-": null,
  "a..b": null,
  a_b: null,
  ä: null,
});

check("a pod's UID", uid, {
  "0e1f4c43-1d0a-4d9e-8f1b-2b4c1f0a9d11": "0e1f4c43-1d0a-4d9e-8f1b-2b4c1f0a9d11",
  "a b": null,
  [`a${LABEL_63}`]: null,
});

check("the location of the group lease", groupLeasePlace, {
  "app-tenure": { kind: "object", name: "app-tenure" },
  "file:/run/tenure/group": { kind: "file", path: "/run/tenure/group" },
  "file:group": { kind: "file", path: "group" },
  "file:": null,
  "file:a\0b": null,
  "/run/tenure/group": null,
  App: null,
});

check("a service's name", serviceName, {
  "app-peers.default.svc.cluster.local": "app-peers.default.svc.cluster.local",
  "App.Test.": "app.test",
  app: "app",
  "app.test..": null,
  ".": null,
  "_peer._tcp.app.test": null,
  "app.test:53": null,
});

check("a host", host, {
  "::": "::",
  "[::]": null,
  "0.0.0.0": "0.0.0.0",
  localhost: "localhost",
  "app.test": null,
  "127.1": null,
  "[0.0.0.0]": null,
  "127.0.0.1:80": null,
});

check("a loopback host", loopbackHost, {
  "127.0.0.1": "127.0.0.1",
  "127.255.255.254": "127.255.255.254",
  "::1": "::1",
  "0:0:0:0:0:0:0:1": "0:0:0:0:0:0:0:1",
  "::ffff:127.0.0.1": "::ffff:127.0.0.1",
  localhost: "localhost",
  "0.0.0.0": null,
  "::": null,
  "128.0.0.1": null,
  "::2": null,
  "10.0.0.1": null,
  "::ffff:10.0.0.1": null,
  "localhost.evil.test": null,
});

check("a DNS server", dnsServer, {
  "127.0.0.1": "127.0.0.1",
  "127.0.0.1:5353": "127.0.0.1:5353",
  "::1": "::1",
  "[::1]": "[::1]",
  "[::1]:53": "[::1]:53",
  "127.0.0.1:65536": null,
  "127.0.0.1:": null,
  "dns.test:53": null,
  ":53": null,
  "": null,
});
