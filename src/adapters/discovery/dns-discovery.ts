/**
 * Implements the `Discovery` port by resolving the pods of a headless service: SRV records first, then the service's
 * own A and AAAA records. The results may be stale or poisoned, so they are only hints. The handshake verifies each
 * peer.
 */
import type { SrvRecord } from "node:dns";
import { MAX_DNS_RECORDS } from "../../base/limits.ts";
import type { Discovery, PeerAddress } from "../../ports/discovery.ts";
import { createDnsClient, type DnsClient } from "./dns-client.ts";

/** Maximum concurrent DNS queries. Processing a response of 4,000 addresses blocks the event loop for several ms. */
const MAX_DNS_QUERIES = 2;
/** Up to this many SRV targets are always resolved one by one. */
const MAX_SINGLY_RESOLVED = 16;

export interface DnsDiscoveryOptions {
  /** The fully qualified name of the headless service. Search domains are not applied. */
  readonly service: string;
  /** The peer port to use when there are no SRV records. */
  readonly defaultPort: number;
  /** `ip`, `ip:port` or `[ipv6]:port`, or null for the system's resolvers. */
  readonly server: string | null;
}

export function createDnsDiscovery(
  { service, defaultPort, server }: DnsDiscoveryOptions,
  createClient: (server: string | null) => DnsClient = createDnsClient,
): Discovery {
  // "localhost" is never sent to a DNS server (RFC 6761). Members on one machine find each other through the group
  // lease.
  if (service === "localhost") return { addresses: () => Promise.resolve([]), close: () => undefined };
  const client = createClient(server);

  async function addresses(): Promise<readonly PeerAddress[]> {
    let failure: unknown = null;
    try {
      const records = (await client.srv(`_peer._tcp.${service}`)).filter(isUsable);
      const listed = (await resolveAtOnce(client, service, records)) ?? (await resolveTargets(client, records));
      if (listed.length > 0) return listed;
    } catch (error) {
      failure = error;
    }

    const hosts = [...new Set(await client.addresses(service))];
    // After a failed SRV query, an empty result does not prove that there are no peers.
    if (hosts.length === 0 && failure instanceof Error) throw failure;
    return hosts.slice(0, MAX_DNS_RECORDS).map((host) => ({ host, port: defaultPort }));
  }

  return { addresses, close: () => client.close() };
}

/**
 * Two queries for each target, by each starting pod, would grow with the square of their number. If many targets share
 * a port, the service's own records supply their addresses. Resolves to null if they do not.
 */
async function resolveAtOnce(
  client: DnsClient,
  service: string,
  records: readonly SrvRecord[],
): Promise<readonly PeerAddress[] | null> {
  const port = records[0]?.port;
  if (port === undefined || records.length <= MAX_SINGLY_RESOLVED || records.some((each) => each.port !== port))
    return null;
  const hosts = [...new Set(await client.addresses(service))].slice(0, MAX_DNS_RECORDS);
  return hosts.length < Math.min(records.length, MAX_DNS_RECORDS) ? null : hosts.map((host) => ({ host, port }));
}

/**
 * Resolves the targets in batches until there are enough addresses, because a response can contain thousands and
 * parsing them blocks the event loop. Fails if any target fails, so that a partial list is not taken for a complete
 * one.
 */
async function resolveTargets(client: DnsClient, records: readonly SrvRecord[]): Promise<readonly PeerAddress[]> {
  const found = new Map<string, PeerAddress>();
  for (let offset = 0; offset < records.length && found.size < MAX_DNS_RECORDS; offset += MAX_DNS_QUERIES) {
    const batch = records.slice(offset, offset + MAX_DNS_QUERIES).map(async ({ name, port }) => {
      for (const host of await client.addresses(name)) found.set(`${host} ${port}`, { host, port });
    });
    await Promise.all(batch);
  }
  return [...found.values()].slice(0, MAX_DNS_RECORDS);
}

/** A target of "." means that the service is unavailable (RFC 2782), and port 0 cannot be dialled. */
function isUsable({ name, port }: SrvRecord): boolean {
  return name !== "" && name !== "." && port !== 0;
}
