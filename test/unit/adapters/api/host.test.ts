import { describe, expect, it } from "vitest";
import { isLoopbackAuthority, isSameOrigin } from "../../../../src/adapters/api/host.ts";

const LOOPBACK = [
  "localhost",
  "LocalHost",
  "localhost.",
  "localhost:4040",
  "localhost:",
  "127.0.0.1",
  "127.0.0.1:1",
  "127.0.0.1.:1",
  "127.255.255.254",
  "[::1]",
  "[::1]:65535",
];

const FOREIGN = [
  "",
  ":4040",
  ".",
  "localhost..",
  "localhost.example",
  "a.localhost",
  "localhost:80:80",
  "localhost:x",
  "localhost ",
  "localhost@evil.example",
  "evil.example",
  "evil.example:4040",
  "127.0.0.1.evil.example",
  "127.0.0.256",
  "127.0.0.01",
  "127.1",
  "0x7f.0.0.1",
  "2130706433",
  "126.0.0.1",
  "0.0.0.0",
  "10.0.0.7",
  "169.254.169.254",
  "[::]",
  "[::1",
  "::1",
  "[::1]x",
  "[::ffff:127.0.0.1]",
  "[fe80::1]",
];

describe("isLoopbackAuthority", () => {
  it.each(LOOPBACK)("accepts %j", (authority) => {
    expect(isLoopbackAuthority(authority)).toBe(true);
  });

  it.each(FOREIGN)("rejects %j", (authority) => {
    expect(isLoopbackAuthority(authority)).toBe(false);
  });
});

describe("isSameOrigin", () => {
  it.each([
    ["http://localhost", "localhost"],
    ["http://127.0.0.1:4040", "127.0.0.1:4040"],
    ["HTTP://[::1]:80", "[::1]:80"],
  ])("accepts %j at %j", (origin, host) => {
    expect(isSameOrigin(origin, host)).toBe(true);
  });

  it.each([
    ["http://localhost:3000", "localhost:4040"],
    ["http://localhost", "localhost:4040"],
    ["http://127.0.0.1:4040", "localhost:4040"],
    ["https://localhost:4040", "localhost:4040"],
    ["null", "null"],
    ["", "localhost"],
    ["http://undefined", undefined],
  ])("rejects %j at %j", (origin, host) => {
    expect(isSameOrigin(origin, host)).toBe(false);
  });
});
