/** Persistent peer errors are recorded for `status` while they keep occurring. */
import { expect, it } from "vitest";
import { createPeerFaults } from "../../../../src/adapters/ops/peer-faults.ts";

it("keeps each peer's latest persistent error until the peer connects or 15 s pass", () => {
  let nowMs = 1_000;
  const faults = createPeerFaults(() => nowMs);
  const fault = (where: string, code: "peer_certificate" | "peer_unreachable", message: string): void =>
    faults.observe({ kind: "fault", code, where, message });
  fault("app-0", "peer_unreachable", "connection refused");
  fault("app-1", "peer_certificate", "expired");
  nowMs += 10_000;
  fault("app-2", "peer_certificate", "not yet valid");
  const late = { peer: "app-2", code: "peer_certificate", message: "not yet valid", agoMs: 0 };
  expect(faults.recent()).toEqual([late, { ...late, peer: "app-1", message: "expired", agoMs: 10_000 }]);
  nowMs += 5_000;
  expect(faults.recent()).toEqual([{ ...late, agoMs: 5_000 }]);
  faults.observe({ kind: "peerConnected", peer: "app-2", incarnation: "", version: "" });
  expect(faults.recent()).toEqual([]);
});

it("keeps errors for at most 16 peers", () => {
  const faults = createPeerFaults(() => 0);
  for (let at = 0; at < 50; at += 1) {
    faults.observe({ kind: "fault", code: "peer_protocol", where: `10.0.0.${at}`, message: "no TLS" });
  }
  expect(faults.recent().map(({ peer }) => peer)).toHaveLength(16);
  expect(faults.recent()[0]?.peer).toBe("10.0.0.49");
});
