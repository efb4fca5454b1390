/**
 * A DNS client for SRV, A and AAAA queries. Each query returns records, returns an empty list (NXDOMAIN or NODATA), or
 * fails with `discovery_failed`. A failure is never reported as an empty list, because it does not prove that no peers
 * exist.
 */
import { promises as dns, type SrvRecord } from "node:dns";
import { TenureError, messageOf, systemCodeOf } from "../../base/errors.ts";

/** Timeout and number of attempts for a DNS query. Both attempts fit within the 2 s target for rediscovering a peer. */
export const DNS_TIMEOUT_MS = 700;
export const DNS_ATTEMPTS = 2;

export interface DnsClient {
  /** Returns all SRV records of `name`. */
  srv(name: string): Promise<readonly SrvRecord[]>;
  /** Returns IPv4 addresses, then IPv6 addresses. A failure in one family is ignored if the other has results. */
  addresses(host: string): Promise<readonly string[]>;
  /** Fails all pending and future queries. */
  close(): void;
}

/** `server` is `ip`, `ip:port` or `[ipv6]:port`, or null for the system's resolvers. */
export function createDnsClient(server: string | null): DnsClient {
  // c-ares checks its timers once per timeout, so an attempt can last up to twice the configured value.
  const attemptTimeoutMs = DNS_TIMEOUT_MS / 2;
  const resolver = new dns.Resolver({ timeout: attemptTimeoutMs, maxTimeout: attemptTimeoutMs, tries: DNS_ATTEMPTS });
  if (server !== null) resolver.setServers([server]);
  let isClosed = false;

  async function resolve<T>(description: string, query: () => Promise<readonly T[]>): Promise<readonly T[]> {
    if (isClosed) throw new TenureError("discovery_failed", `cannot query ${description}: discovery is closed`);
    try {
      return await query();
    } catch (error) {
      const code = systemCodeOf(error);
      if (code === "ENOTFOUND" || code === "ENODATA") return [];
      const servers = server ?? resolver.getServers().join(", ");
      const message = `${description} from DNS server ${servers}: ${messageOf(error)}`;
      throw new TenureError("discovery_failed", message, { cause: error });
    }
  }

  return {
    srv: (name) => resolve(`SRV ${name}`, () => resolver.resolveSrv(name)),
    addresses: async (host) => {
      const [v4, v6] = await Promise.allSettled([
        resolve(`A ${host}`, () => resolver.resolve4(host)),
        resolve(`AAAA ${host}`, () => resolver.resolve6(host)),
      ]);
      const found = [...(v4.status === "fulfilled" ? v4.value : []), ...(v6.status === "fulfilled" ? v6.value : [])];
      if (found.length > 0) return found;
      if (v4.status === "rejected") throw v4.reason;
      if (v6.status === "rejected") throw v6.reason;
      return found;
    },
    close: () => {
      isClosed = true;
      resolver.cancel();
    },
  };
}
