import { describe, expect, it } from "vitest";
import { addressOf, pickEvictionVictim } from "../../../../src/adapters/net/eviction.ts";

describe("connection eviction", () => {
  it("picks the oldest connection of the address with the most connections", () => {
    const [oldest, first, second, other, newest] = ["a", "b", "b", "c", "d"].map((address) => ({ address }));
    expect(pickEvictionVictim([oldest, first, second, other, newest].filter((each) => each !== undefined))).toBe(first);
  });

  it("treats an IPv4-mapped address as the IPv4 address", () => {
    expect(addressOf({ remoteAddress: "::ffff:10.0.0.1" })).toBe(addressOf({ remoteAddress: "10.0.0.1" }));
  });
});
