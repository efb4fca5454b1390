/** Classifying environment variables as settings, unknown or unrelated. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { exclusionOf, locationOf, podRevisionOf, readEnvironment } from "../../../src/config/environment.ts";

it.each([
  [{ POD_TEMPLATE_HASH: "657cdd9d", POD_CONTROLLER_REVISION_HASH: "" }, "657cdd9d"],
  [{ POD_TEMPLATE_HASH: "", POD_CONTROLLER_REVISION_HASH: "db-5948bb7464" }, "db-5948bb7464"],
  [{ POD_TEMPLATE_HASH: "x".repeat(64) }, null],
  [{}, null],
])("the revision of a pod with the variables %j is %s", (env, revision) => {
  expect(podRevisionOf(env)).toBe(revision);
});

it.each([
  [
    { POD_NODE_NAME: "ip-10-0-0-1.internal", POD_ZONE: "eu-west-1a" },
    { node: "ip-10-0-0-1.internal", zone: "eu-west-1a" },
  ],
  [
    { POD_NODE_NAME: "node-1", POD_ZONE: "" },
    { node: "node-1", zone: null },
  ],
  [{ POD_NODE_NAME: "$(NODE)", POD_ZONE: "a" }, undefined],
  [{}, undefined],
])("the location of a pod with the variables %j is %j", (env, location) => {
  expect(locationOf(env)).toEqual(location);
});

describe("readEnvironment", () => {
  it("ignores variables without the TENURE_ prefix", () => {
    const result = readEnvironment({ PATH: "/bin", tenure_group: "a", TENUREGROUP: "b" });
    expect(result).toEqual({ given: new Map(), unknown: [] });
  });

  it("ignores the application's variables, because both containers may share an environment", () => {
    expect(readEnvironment({ TENURE_URL: "http://127.0.0.1:4041", TENURE_TOKEN: "7" }).unknown).toEqual([]);
  });

  it("accepts every variable that the source of a client or of tenure-run mentions", () => {
    const cwd = join(import.meta.dirname, "../../../clients");
    const names = globSync(["go/**/*.go", "java/**/*.java", "*/src/**/*.{py,ts}", "kubectl/*"], { cwd })
      .filter((path) => !path.endsWith("_test.go"))
      .flatMap((path) => readFileSync(join(cwd, path), "utf8").match(/TENURE_[A-Z0-9_]+/gu) ?? []);
    expect(names).toContain("TENURE_URL");
    expect(readEnvironment(Object.fromEntries(names.map((name) => [name, "1"]))).unknown).toEqual([]);
  });

  it("ignores a variable without a value", () => {
    expect(readEnvironment({ TENURE_GROUP: undefined, TENURE_NONSENSE: undefined }).unknown).toEqual([]);
  });

  it.each([
    ["TENURE_SERVICE_HOST", "10.96.0.7"],
    ["TENURE_SERVICE_PORT", "4040"],
    ["TENURE_SERVICE_PORT_HTTP", "4040"],
    ["TENURE_PORT", "tcp://10.96.0.7:4040"],
    ["TENURE_PORT", "tcp://[fd00::7]:4040"],
    ["TENURE_PORT_7400_TCP", "tcp://10.96.0.7:7400"],
    ["TENURE_PORT_7400_TCP_ADDR", "10.96.0.7"],
    ["TENURE_PORT_7400_TCP_PORT", "7400"],
    ["TENURE_PORT_53_UDP_PROTO", "udp"],
    ["TENURE_HTTP_SERVICE_HOST", "10.96.0.7"],
    ["TENURE_HTTP_SERVICE_PORT", "4040"],
    ["TENURE_MY_APP_2_PORT", "tcp://10.96.0.7:80"],
    ["TENURE_MY_APP_2_PORT_80_TCP_ADDR", "10.96.0.7"],
    ["TENURE_HTTP_PORT", "tcp://10.96.0.7:4040"],
    ["TENURE_PEER_PORT", "tcp://10.96.0.7:7400"],
  ])("ignores the service link %s=%s", (name, text) => {
    expect(readEnvironment({ [name]: text })).toEqual({ given: new Map(), unknown: [] });
  });

  it.each([
    ["TENURE_PORT", "4040"],
    ["TENURE_SERVICES_HOSTS", "10.96.0.7"],
    ["TENURE_PORT_HTTP", "4040"],
    ["TENURE_PORT_7400_TCP_NAME", "x"],
    ["TENURE_SERVICE_NAME", "app"],
  ])("does not mistake %s=%s for a service link", (name, text) => {
    expect(readEnvironment({ [name]: text }).unknown).toEqual([name]);
  });

  it("passes port values that are not service links on for validation, even invalid ones", () => {
    const { given } = readEnvironment({ TENURE_HTTP_PORT: "4041", TENURE_PEER_PORT: "tcp" });
    expect(Object.fromEntries(given)).toEqual({ httpPort: "4041", peerPort: "tcp" });
  });
});

describe("whitespace in a value", () => {
  it("is trimmed, and a blank value is treated as unset", () => {
    const { given } = readEnvironment({ TENURE_PRIORITY: " 5\n", TENURE_NAME: " \t" });
    expect([...given]).toEqual([["priority", "5"]]);
  });
});

describe("the label tenure/eligible", () => {
  it.each(["", "true", "True", "yes", "1"])("admits the pod with the value %j", (value) => {
    expect(exclusionOf(value)).toBeNull();
  });

  it.each([
    ["when-promoted", "true", null],
    ["When-Promoted", "True", null],
    ["When-Promoted", "false", "tenure/eligible=when-promoted"],
    ["when-promoted", "", "tenure/eligible=when-promoted"],
    ["when-promoted", null, "tenure/eligible=when-promoted"],
    ["false", "true", "tenure/eligible=false"],
    ["", "false", null],
  ])("with the value %j and tenure/promoted=%j excludes the pod by %j", (eligible, promoted, label) => {
    expect(exclusionOf(eligible, promoted)).toBe(label);
  });

  it.each(["false", "False", "no", "0", "flase"])("excludes the pod with the value %j, and shows it", (value) => {
    expect(exclusionOf(value)).toBe(`tenure/eligible=${value}`);
  });
});
