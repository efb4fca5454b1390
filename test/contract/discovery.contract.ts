/** The contract of src/ports/discovery.ts, run against DNS and against the static fake. */
import { afterEach, describe, expect, it } from "vitest";
import { MAX_DNS_RECORDS } from "../../src/base/limits.ts";
import { createDnsDiscovery } from "../../src/adapters/discovery/dns-discovery.ts";
import type { Discovery } from "../../src/ports/discovery.ts";
import { startDnsServer, type DnsPeer } from "../support/dns-server.ts";
import { StaticDiscovery } from "./support/static-discovery.ts";

/** An implementation under test, with controls for its data source. */
interface Subject {
  readonly discovery: Discovery;
  publish(peers: readonly DnsPeer[]): void;
  setFailing(failing: boolean): void;
  stop(): Promise<void>;
}

async function dns(): Promise<Subject> {
  const server = await startDnsServer();
  const discovery = createDnsDiscovery({ service: "app.test", defaultPort: 7400, server: server.address });
  return {
    discovery,
    publish: (peers) => server.setPeers("app.test", peers),
    setFailing: (failing) => server.setMode(failing ? "servfail" : "normal"),
    stop: async () => {
      discovery.close();
      await server.close();
    },
  };
}

async function list(): Promise<Subject> {
  const discovery = new StaticDiscovery();
  return {
    discovery,
    publish: (peers) => {
      discovery.listed = peers.map(({ host, port }) => ({ host, port }));
    },
    setFailing: (failing) => {
      discovery.isFailing = failing;
    },
    stop: async () => discovery.close(),
  };
}

describe.each([
  ["dns", dns],
  ["static", list],
])("discovery: %s", (_name, start) => {
  let subject: Subject | null = null;
  afterEach(async () => {
    await subject?.stop();
    subject = null;
  });
  async function fresh(): Promise<Subject> {
    subject = await start();
    return subject;
  }

  it("returns the current address and port of every pod", async () => {
    const { discovery, publish } = await fresh();
    expect(await discovery.addresses()).toEqual([]);
    publish([
      { name: "app-1", host: "127.0.0.2", port: 7401 },
      { name: "app-2", host: "::1", port: 7403 },
    ]);
    expect(await discovery.addresses()).toEqual([
      { host: "127.0.0.2", port: 7401 },
      { host: "::1", port: 7403 },
    ]);
    publish([{ name: "app-1", host: "127.0.0.9", port: 7409 }]);
    expect(await discovery.addresses()).toEqual([{ host: "127.0.0.9", port: 7409 }]);
  });

  it("rejects with discovery_failed while its source fails, and then recovers", async () => {
    const { discovery, publish, setFailing } = await fresh();
    publish([{ name: "app-1", host: "127.0.0.2", port: 7401 }]);
    setFailing(true);
    await expect(discovery.addresses()).rejects.toMatchObject({ name: "TenureError", code: "discovery_failed" });
    setFailing(false);
    expect(await discovery.addresses()).toHaveLength(1);
  });

  it("returns at most MAX_DNS_RECORDS addresses", async () => {
    const { discovery, publish } = await fresh();
    const host = (n: number): string => `127.0.${n >> 8}.${n & 255}`;
    publish(Array.from({ length: MAX_DNS_RECORDS + 44 }, (_, n) => ({ name: `app-${n}`, host: host(n), port: 7400 })));
    expect(await discovery.addresses()).toHaveLength(MAX_DNS_RECORDS);
  });

  it("rejects with discovery_failed once it is closed", async () => {
    const { discovery } = await fresh();
    discovery.close();
    await expect(discovery.addresses()).rejects.toMatchObject({ code: "discovery_failed" });
    discovery.close();
  });
});
