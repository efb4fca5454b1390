/** The IPC messages between the test bed and an agent, the helper process in each pod's network namespace. */
import type { DnsPeer } from "../support/dns-server.ts";

export type AgentCommand =
  /**
   * Publishes the peer addresses. Connections to `proxied` peers are routed through this agent by `cablesFile`, which
   * the pod's sidecar reads.
   */
  | {
      readonly do: "peers";
      readonly peers: readonly DnsPeer[];
      readonly proxied: readonly string[];
      readonly cablesFile: string;
      /** Whether peers are reachable only through this agent. */
      readonly isStrict: boolean;
    }
  /** Delays each chunk by `minMs` to `maxMs` in each direction, preserving the order within a connection. */
  | { readonly do: "delay"; readonly minMs: number; readonly maxMs: number }
  /** Closes all connections that this agent proxies. */
  | { readonly do: "drop" }
  | { readonly do: "counts" }
  /** Sends a GET request to a port of this pod. */
  | { readonly do: "get"; readonly port: number; readonly path: string }
  /** Returns the fingerprint of the certificate that a port of this pod presents. */
  | { readonly do: "certificate"; readonly host: string; readonly port: number };

export interface AgentCounts {
  /** `ip:port` of this pod's DNS server. */
  readonly dnsAddress: string;
  readonly delayedChunks: number;
  readonly connections: number;
}

export interface HttpResult {
  readonly status: number;
  readonly date: string | null;
  readonly text: string;
}

export interface AgentRequest {
  readonly id: number;
  readonly command: AgentCommand;
}

export type AgentResponse =
  | { readonly id: number; readonly result: AgentCounts | HttpResult | string | null }
  | { readonly id: number; readonly error: string };
