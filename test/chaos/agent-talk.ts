/** The messages between the test-bed and an agent, the helper in each pod's network. */
import type { DnsPeer } from "../support/dns-server.ts";

export type AgentOrder =
  /** Where everyone listens; links to `proxied` lead through this agent, by the file that the pod's sidecar reads. */
  | {
      readonly do: "peers";
      readonly peers: readonly DnsPeer[];
      readonly proxied: readonly string[];
      readonly cablesFile: string;
      /** No peer can be dialled but through this agent. */
      readonly isStrict: boolean;
    }
  /** Every chunk waits, in each direction, for between `minMs` and `maxMs`; the order within a connection stays. */
  | { readonly do: "delay"; readonly minMs: number; readonly maxMs: number }
  /** Breaks what goes through this agent's links. */
  | { readonly do: "drop" }
  | { readonly do: "counts" }
  /** GET from a port of this pod. */
  | { readonly do: "get"; readonly port: number; readonly path: string }
  /** The fingerprint of the certificate that is shown at a port of this pod. */
  | { readonly do: "certificate"; readonly host: string; readonly port: number };

export interface AgentCounts {
  /** `ip:port` of this pod's DNS server. */
  readonly dnsAddress: string;
  readonly delayedChunks: number;
  readonly connections: number;
}

export interface Got {
  readonly status: number;
  readonly date: string | null;
  readonly text: string;
}

export interface AgentQuestion {
  readonly id: number;
  readonly order: AgentOrder;
}

export type AgentAnswer =
  | { readonly id: number; readonly result: AgentCounts | Got | string | null }
  | { readonly id: number; readonly error: string };
