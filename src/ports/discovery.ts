/**
 * Discovers the addresses at which pods of this Service may be listening.
 *
 * An address is only a hint. Discovery never adds, removes or counts members; the handshake establishes a peer's
 * identity.
 */
import type { HostPort as PeerAddress } from "../base/host-port.ts";

export type { PeerAddress };

export interface Discovery {
  /**
   * Resolves to the Service's current addresses, at most MAX_DNS_RECORDS and possibly none. Rejects with
   * `discovery_failed` if the DNS server does not respond.
   */
  addresses(): Promise<readonly PeerAddress[]>;
  close(): void;
}
