import { describe, expect, it } from "vitest";
import { addressOf, pickEvictionVictim } from "../../../src/net/eviction.ts";

describe("a crowd", () => {
  it("gives up the oldest of the address that has the most", () => {
    const [lonely, first, second, other, newest] = ["a", "b", "b", "c", "d"].map((address) => ({ address }));
    expect(pickEvictionVictim([lonely, first, second, other, newest].filter((each) => each !== undefined))).toBe(first);
  });

  it("counts an IPv4 address once, whichever family the port takes", () => {
    expect(addressOf({ remoteAddress: "::ffff:10.0.0.1" })).toBe(addressOf({ remoteAddress: "10.0.0.1" }));
  });
});
