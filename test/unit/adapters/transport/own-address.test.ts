import type { NetworkInterfaceInfo } from "node:os";
import { describe, expect, it } from "vitest";
import { reachableHost } from "../../../../src/adapters/transport/own-address.ts";

const common = { netmask: "", mac: "", cidr: null };
const v4 = (address: string, internal = false): NetworkInterfaceInfo => ({
  ...common,
  family: "IPv4",
  address,
  internal,
});
const v6 = (address: string, scopeid = 0, internal = false): NetworkInterfaceInfo => {
  return { ...common, family: "IPv6", address, scopeid, internal };
};
const lo = [v4("127.0.0.1", true), v6("::1", 0, true)];

describe("reachableHost", () => {
  it.each([
    ["a specific listen address", "10.0.0.9", { lo, eth0: [v4("10.0.0.7")] }, "10.0.0.9"],
    ["a loopback listen address", "::1", { lo, eth0: [v4("10.0.0.7")] }, "::1"],
    [
      "the first external address for a wildcard",
      "::",
      { lo, eth0: [v4("10.0.0.7"), v6("fd00::7")], eth1: [v4("10.1.0.7")] },
      "10.0.0.7",
    ],
    ["an IPv6 address if there is no IPv4 address", "::", { lo, eth0: [v6("fe80::7", 2), v6("fd00::7")] }, "fd00::7"],
    ["an IPv4 address for an IPv4 listener", "0.0.0.0", { lo, eth0: [v6("fd00::7"), v4("10.0.0.7")] }, "10.0.0.7"],
    ["loopback on a machine without a network", "::", { lo, eth0: [v6("fe80::7", 2)] }, "127.0.0.1"],
  ])("returns %s", (_what, host, interfaces, expected) => {
    expect(reachableHost(host, interfaces)).toBe(expected);
  });
});
