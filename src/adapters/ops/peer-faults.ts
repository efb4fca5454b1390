/** Records recent persistent peer errors, such as a rejected certificate, so that `status` can show the cause. */
import { setNewest } from "../../base/bounded-map.ts";
import type { ErrorCode } from "../../base/errors.ts";
import type { PeerError } from "../../ports/application.ts";
import type { Observer } from "../../ports/observer.ts";

/** Errors that persist until an operator fixes them, unlike transient network errors. */
const PERSISTENT_CODES: ReadonlySet<ErrorCode> = new Set([
  "peer_certificate",
  "peer_group",
  "peer_name",
  "peer_protocol",
  "tls_unusable",
]);
/** An error that persists recurs within seconds, so an older one is considered resolved. */
const RECENT_MS = 15_000;
const MAX_PEERS = 16;

export interface PeerFaults extends Observer {
  /** Newest first. */
  recent(): readonly PeerError[];
}

export function createPeerFaults(monotonicMs: () => number): PeerFaults {
  const faults = new Map<string, Omit<PeerError, "agoMs"> & { readonly atMs: number }>();
  return {
    observe(event) {
      if (event.kind === "peerConnected") faults.delete(event.peer);
      if (event.kind !== "fault" || !PERSISTENT_CODES.has(event.code)) return;
      const { where: peer, code, message } = event;
      setNewest(faults, peer, { peer, code, message, atMs: monotonicMs() }, MAX_PEERS);
    },
    recent() {
      const nowMs = monotonicMs();
      return [...faults.values()]
        .reverse()
        .map(({ atMs, ...fault }) => ({ ...fault, agoMs: Math.round(nowMs - atMs) }))
        .filter(({ agoMs }) => agoMs < RECENT_MS);
    },
  };
}
