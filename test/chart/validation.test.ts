/** Checks that invalid values fail the rendering, with a message that names the value and what was expected. */
import { describe, expect, it } from "vitest";
import { needs, renderError, render } from "../support/chart/helm.ts";

describe("chart validation", () => {
  needs("helm");

  it.each<readonly [string, object, RegExp]>([
    ["too many replicas", { replicas: 51 }, /replicas is 51, but a group supports 50 pods: set maxMembers/u],
    ["a negative replica count", { replicas: -1 }, /\/replicas'?: minimum: got -1, want 0/u],
    [
      "a non-numeric replica count",
      { replicas: "three" },
      /\/replicas'?: got string, want (?:integer|null) or (?:integer|null)/u,
    ],
    ["an unknown value", { replica: 3 }, /additional properties 'replica' not allowed/u],
    ["an unknown nested value", { lease: { length: "2s" } }, /additional properties 'length' not allowed/u],
    ["a DaemonSet", { workload: { kind: "DaemonSet" } }, /value must be one of 'StatefulSet', 'Deployment'/u],
    [
      "an unknown TLS mode",
      { tls: { mode: "off" } },
      /value must be one of 'chart', 'cert-manager', 'secret', 'none'/u,
    ],
    ["an unknown log level", { sidecar: { logLevel: "verbose" } }, /must be one of 'fatal', 'error', 'warn', 'info'/u],
    ["a malformed digest", { image: { digest: "sha256:abc" } }, /does not match pattern '\^\(sha256:/u],
    ["a clock drift that is too high", { lease: { clockDrift: 0.5 } }, /exclusiveMaximum: got 0.5, want 0.5/u],
    ["a port that is out of range", { sidecar: { ports: { peer: 65_536 } } }, /maximum: got 65,?536, want 65,?535/u],
    [
      "a duration without its unit",
      { lease: { duration: "2" } },
      /lease\.duration is "2": expected a duration from 300ms to 1h with a unit/u,
    ],
    ["a duration that is a number", { lease: { duration: 2 } }, /\/lease\/duration'?: got number, want string/u],
    [
      "a lease that is too short",
      { lease: { duration: "299ms" } },
      /lease\.duration is "299ms": expected a duration from 300ms/u,
    ],
    [
      "a lease that is too long",
      { lease: { duration: "61m" } },
      /lease\.duration is "61m": expected a duration from 300ms to 1h/u,
    ],
    [
      "an application timeout that is too long",
      { lease: { applicationTimeout: "11h" } },
      /lease\.applicationTimeout is "11h": expected a duration from 0 to 10h/u,
    ],
    [
      "an unknown unit",
      { stopping: { drainTimeout: "10sec" } },
      /stopping\.drainTimeout is "10sec": expected a duration from 0 to 1h/u,
    ],
    [
      "a heartbeat that does not fit",
      { lease: { heartbeatInterval: "819ms" } },
      /heartbeatInterval is "819ms": expected less than 818ms/u,
    ],
    ["two equal ports", { sidecar: { ports: { ops: 7400 } } }, /expected three different ports/u],
    [
      "secret mode without a Secret name",
      { tls: { mode: "secret" } },
      /expected the name of a Secret with tls\.crt, tls\.key and ca\.crt/u,
    ],
    [
      "neither a new nor an existing Service",
      { service: { create: false } },
      /expected the name of a headless Service/u,
    ],
    [
      "a non-numeric disruption budget",
      { podDisruptionBudget: { maxUnavailable: "one" } },
      /expected a number of pods, or a percentage such as 20%/u,
    ],
  ])("rejects %s", (_, values, message) => {
    expect(renderError({ values })).toMatch(message);
  });

  it("requires a plain container on clusters without native sidecars", () => {
    expect(renderError({ kubernetes: "1.28.9" })).toContain("set it to false before 1.29");
    const plain = { sidecar: { native: false } };
    expect(render({ kubernetes: "1.28.9", values: plain }).get("StatefulSet").metadata.name).toBe("app");
    expect(renderError({ kubernetes: "1.24.0", values: plain })).toContain("chart requires kubeVersion: >=1.25.0-0");
  });

  it("accepts values at the limits", () => {
    const values = {
      replicas: 50,
      lease: { duration: "300ms", heartbeatInterval: "122ms", applicationTimeout: "0" },
      stopping: { drainTimeout: "0" },
      podDisruptionBudget: { maxUnavailable: "20%" },
    };
    expect(render({ values }).all("StatefulSet")).toHaveLength(1);
  });
});
