/** How the commands choose the sidecar's address. No request is sent. */
import { describe, expect, it } from "vitest";
import { parseAddress } from "../../../clients/typescript/src/address.ts";
import { sidecarAddress } from "../../../src/cli/address.ts";

describe("TENURE_URL", () => {
  it.each([
    ["http://127.0.0.1:4050", "127.0.0.1", "4050"],
    [" HTTP://localhost:4050/leader?wait=1s ", "localhost", "4050"],
    ["127.0.0.1:4050", "127.0.0.1", "4050"],
    ["localhost", "localhost", "4040"],
    ["http://localhost", "localhost", "80"],
    ["http://[::1]:4050/", "::1", "4050"],
  ])("is parsed as in the client libraries: %s", (url, host, port) => {
    expect(sidecarAddress({ TENURE_URL: url })).toEqual({ target: { host, port }, variable: "TENURE_URL" });
    expect(parseAddress(url).replaceAll(/[[\]]/gu, "")).toBe(`http://${host}:${port}`);
  });

  it.each(["https://localhost:4040", "localhost:70000", "localhost:0", "localhost:port", "http://", "::1"])(
    "is rejected as in the client libraries: %s",
    (url) => {
      expect(() => sidecarAddress({ TENURE_URL: url })).toThrow(`TENURE_URL is "${url}"; expected an address such as`);
      expect(() => parseAddress(url)).toThrow("expected an address such as");
    },
  );

  it.each([
    [{ TENURE_HTTP_PORT: "4141" }, { host: "127.0.0.1", port: "4141" }],
    [{ TENURE_HTTP_HOST: "::1" }, { host: "::1", port: "4040" }],
    [{ TENURE_HTTP_PORT: "0", TENURE_HTTP_SOCKET: "/run/lock.sock" }, { socketPath: "/run/lock.sock" }],
    [{ TENURE_SERVICE: "app.default.svc.cluster.local" }, { host: "127.0.0.1", port: "4040" }],
    [{ TENURE_GROUP_LEASE: "file:/group" }, { host: "127.0.0.1", port: "4040" }],
    [{ TENURE_URL: " " }, { host: "127.0.0.1", port: "4040" }],
  ])("is ignored with %j", (env, target) => {
    expect(sidecarAddress({ TENURE_URL: "https://unused", ...env })).toEqual({ target, variable: "TENURE_HTTP_PORT" });
  });
});
