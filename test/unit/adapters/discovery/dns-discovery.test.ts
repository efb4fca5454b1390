/** Tests DNS discovery against a real DNS server on loopback. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { MAX_DNS_RECORDS } from "../../../../src/base/limits.ts";
import { DNS_ATTEMPTS, DNS_TIMEOUT_MS } from "../../../../src/adapters/discovery/dns-client.ts";
import { createDnsDiscovery } from "../../../../src/adapters/discovery/dns-discovery.ts";
import type { Discovery } from "../../../../src/ports/discovery.ts";
import { startDnsServer, type DnsRecord, type DnsServer, type SrvData } from "../../../support/dns-server.ts";

const SERVICE = "app-peers.default.svc.cluster.local";
const POD = { name: "app-1", host: "127.0.0.1", port: 7401 };

let server: DnsServer;
let discovery: Discovery;

beforeEach(async () => {
  server = await startDnsServer();
  discovery = createDnsDiscovery({ service: SERVICE, defaultPort: 7400, server: server.address });
});
afterEach(async () => {
  discovery.close();
  await server.close();
});

function srv(data: SrvData): DnsRecord {
  return { type: "SRV", name: `_peer._tcp.${SERVICE}`, data };
}
function a(name: string, data: string): DnsRecord {
  return { type: "A", name, data };
}

it("sends no query for localhost", async () => {
  const local = createDnsDiscovery({ service: "localhost", defaultPort: 7400, server: server.address });
  expect(await local.addresses()).toEqual([]);
  local.close();
  expect(server.queries()).toBe(0);
});

describe("discovery with SRV records", () => {
  it("resolves many targets with one port through the service's own records, if those are complete", async () => {
    const hosts = Array.from({ length: 20 }, (_, at) => `127.0.0.${at + 1}`);
    const targets = hosts.flatMap((host, at) => [srv({ target: `p${at}.test`, port: 1 }), a(`p${at}.test`, host)]);
    const expected = hosts.map((host) => ({ host, port: 1 }));
    server.set([...targets, ...hosts.map((host) => a(SERVICE, host))]);
    expect(await discovery.addresses()).toEqual(expected);
    // A truncated response is repeated over TCP.
    expect(server.queries()).toBeLessThanOrEqual(6);
    server.set([...targets, a(SERVICE, "127.0.0.1")]);
    expect(new Set(await discovery.addresses())).toEqual(new Set(expected));
  });

  it("returns every address of every target with its port, without duplicates", async () => {
    server.set([
      srv({ target: "10-0-0-1.test", port: 1 }),
      srv({ target: "app-2.test", port: 2 }),
      srv({ target: "APP-2.test", port: 2 }),
      a("10-0-0-1.test", "127.0.0.1"),
      { type: "AAAA", name: "10-0-0-1.test", data: "::1" },
      a("app-2.test", "127.0.0.2"),
      a("APP-2.test", "127.0.0.2"),
      a(SERVICE, "127.0.0.9"),
    ]);
    expect(await discovery.addresses()).toEqual([
      { host: "127.0.0.1", port: 1 },
      { host: "::1", port: 1 },
      { host: "127.0.0.2", port: 2 },
    ]);
  });

  it("ignores records without a port or a target", async () => {
    server.set([srv({ target: "a.test", port: 0 }), srv({ target: ".", port: 7400 }), a("a.test", "127.0.0.1")]);
    expect(await discovery.addresses()).toEqual([]);
  });

  it("falls back to TCP for a large group", async () => {
    const peers = Array.from({ length: 50 }, (_, n) => ({ name: `app-${n}`, host: `127.0.1.${n}`, port: 7400 + n }));
    server.setPeers(SERVICE, peers);
    expect(await discovery.addresses()).toEqual(peers.map(({ host, port }) => ({ host, port })));
    expect(server.queries("SRV")).toBe(2);
  });

  it("returns the IPv4 address if the AAAA query fails", async () => {
    server.set([srv({ target: "a.test", port: 2 }), a("a.test", "127.0.0.1")]);
    server.setMode("servfail", ["AAAA"]);
    expect(await discovery.addresses()).toEqual([{ host: "127.0.0.1", port: 2 }]);
  });

  it("skips a target without an address, but discards the list if a target fails", async () => {
    const [gone, known] = [srv({ target: "gone.test", port: 1 }), srv({ target: "a.test", port: 2 })];
    server.set([gone, known, a("a.test", "127.0.0.1"), a(SERVICE, "127.0.0.9")]);
    expect(await discovery.addresses()).toEqual([{ host: "127.0.0.1", port: 2 }]);
    server.setMode("servfail", ["AAAA"]);
    expect(await discovery.addresses()).toEqual([{ host: "127.0.0.9", port: 7400 }]);
  });
});

describe("discovery without SRV records", () => {
  it.each(["normal", "servfail", "refused", "garbage"] as const)(
    "returns the service's addresses with the default port (SRV: %s)",
    async (mode) => {
      server.set([a(SERVICE, "127.0.0.5"), { type: "AAAA", name: SERVICE, data: "::1" }]);
      server.setMode(mode, ["SRV"]);
      expect(await discovery.addresses()).toEqual([
        { host: "127.0.0.5", port: 7400 },
        { host: "::1", port: 7400 },
      ]);
    },
  );

  it.each([["SRV"], ["A"], ["AAAA"]] as const)(
    "fails instead of returning an empty list when the %s query fails",
    async (type) => {
      server.setMode("servfail", [type]);
      await expect(discovery.addresses()).rejects.toMatchObject({ code: "discovery_failed" });
    },
  );
});

describe("discovery with a faulty server", () => {
  it.each([
    ["servfail", "ESERVFAIL"],
    ["refused", "EREFUSED"],
    ["garbage", "EBADRESP"],
  ] as const)("fails instead of returning an empty list on %s", async (mode, message) => {
    server.setPeers(SERVICE, [POD]);
    server.setMode(mode);
    const failure = discovery.addresses();
    await expect(failure).rejects.toMatchObject({ code: "discovery_failed" });
    await expect(failure).rejects.toThrow(message);
    await expect(failure).rejects.toThrow(server.address);
  });

  it("times out within the limit of both lookups", async () => {
    server.setMode("silent");
    const startMs = performance.now();
    await expect(discovery.addresses()).rejects.toThrow("ETIMEOUT");
    expect(performance.now() - startMs).toBeLessThan(2 * DNS_ATTEMPTS * DNS_TIMEOUT_MS + 500);
    expect(server.queries("SRV")).toBe(DNS_ATTEMPTS);
  });

  it("waits for two timeouts, not one per target, if many targets time out", async () => {
    server.set(Array.from({ length: 200 }, (_, n) => srv({ target: `x${n}.test`, port: 1 })));
    server.setMode("silent", ["A", "AAAA"]);
    const startMs = performance.now();
    await expect(discovery.addresses()).rejects.toThrow("ETIMEOUT");
    expect(performance.now() - startMs).toBeLessThan(2 * DNS_ATTEMPTS * DNS_TIMEOUT_MS + 500);
  });

  it("fails if the server is not running", async () => {
    const gone = await startDnsServer();
    await gone.close();
    const other = createDnsDiscovery({ service: SERVICE, defaultPort: 7400, server: gone.address });
    await expect(other.addresses()).rejects.toMatchObject({ code: "discovery_failed" });
    other.close();
  });

  it("returns an empty list for NXDOMAIN and NODATA", async () => {
    server.setPeers(SERVICE, [POD]);
    server.setMode("empty");
    expect(await discovery.addresses()).toEqual([]);
    server.setMode("normal");
    server.setPeers(SERVICE, []);
    server.set([a(`_peer._tcp.${SERVICE}`, "127.0.0.1"), { ...srv({ target: "x.test", port: 1 }), name: SERVICE }]);
    expect(await discovery.addresses()).toEqual([]);
  });

  it("retries truncated UDP responses over TCP", async () => {
    server.setPeers(SERVICE, [POD]);
    server.setMode("truncated");
    expect(await discovery.addresses()).toEqual([{ host: "127.0.0.1", port: 7401 }]);
  });

  it("limits follow-up queries when responses are flooded with records", async () => {
    server.setMode("poisoned");
    expect(await discovery.addresses()).toHaveLength(MAX_DNS_RECORDS);
    // The response names thousands of targets. The bound allows for retries of slow queries.
    expect(server.queries()).toBeLessThan(64);
  });
});

describe("closing discovery", () => {
  it("fails a pending query immediately", async () => {
    server.setMode("silent");
    const failure = discovery.addresses();
    const startMs = performance.now();
    discovery.close();
    await expect(failure).rejects.toThrow("closed");
    expect(performance.now() - startMs).toBeLessThan(DNS_TIMEOUT_MS / 4);
  });
});

describe("service name", () => {
  it("accepts a trailing dot and uppercase letters", async () => {
    const other = createDnsDiscovery({ service: "APP.test.", defaultPort: 7400, server: server.address });
    server.setPeers("app.test", [POD]);
    expect(await other.addresses()).toEqual([{ host: "127.0.0.1", port: 7401 }]);
    other.close();
  });

  it("fails with EBADNAME if it is not a valid DNS name", async () => {
    const other = createDnsDiscovery({ service: "a".repeat(64), defaultPort: 7400, server: server.address });
    await expect(other.addresses()).rejects.toThrow("EBADNAME");
    other.close();
  });
});
