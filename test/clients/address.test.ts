/** The sidecar addresses that the clients accept, and those that they reject without sending a request. */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { parseAddress } from "../../clients/typescript/src/address.ts";
import { MAIN } from "../support/sidecar.ts";
import { WAIT_TIMEOUT_MS } from "../support/timeout.ts";
import { FakeSidecar } from "./fake-sidecar.ts";

const TENURE_RUN = join(MAIN, "..", "tenure-run");
describe("the client for TypeScript", () => {
  it.each([
    ["", "http://127.0.0.1:4040"],
    ["localhost", "http://localhost:4040"],
    ["127.0.0.1:80", "http://127.0.0.1:80"],
    [" http://127.0.0.1:4041/\n", "http://127.0.0.1:4041"],
    ["HTTP://[::1]:4041/leader", "http://[::1]:4041"],
    ["[::1]", "http://[::1]:4040"],
    ["http://localhost/", "http://localhost:80"],
  ])("normalizes %j to %s", (given, expected) => expect(parseAddress(given)).toBe(expected));

  it.each([
    ["https://127.0.0.1:4040", "does not use the http scheme"],
    ["unix:/run/tenure.sock", "does not use the http scheme"],
    ["http://", "has no valid host and port"],
    ["127.0.0.1:4040s", "has no valid host and port"],
    ["127.0.0.1:0", "has no port from 1 to 65535"],
    ["http://127.0.0.1:70000", "has no port from 1 to 65535"],
  ])("rejects %s", (given, message) => expect(() => parseAddress(given)).toThrow(message));
});

describe.skipIf(!existsSync(TENURE_RUN))("tenure-run (needs go, and npm run build)", () => {
  // The addresses derive from the test's own sidecar, so one that is accepted by mistake reaches no other server.
  it.each([
    ["https://127.0.0.1:PORT", "does not use the http scheme"],
    ["127.0.0.1:PORTS", "invalid port"],
    ["127.0.0.1:9PORT", "has no port from 1 to 65535"],
  ])("rejects %s", async (given, message) => {
    const sidecar = await FakeSidecar.start(() => {});
    onTestFinished(() => sidecar.close());
    const env = { ...process.env, TENURE_URL: given.replace("PORT", String(sidecar.port)) };
    const { status, stderr } = spawnSync(TENURE_RUN, ["echo", "started"], { env, timeout: WAIT_TIMEOUT_MS });
    expect(stderr.toString()).toContain(message);
    expect(status).toBe(125);
  });
});
