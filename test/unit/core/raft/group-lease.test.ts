/** The group lease in the core: no lock is held after it expires, and members' replies extend it on the leader. */
import { describe, expect, it } from "vitest";
import { type HolderMs, holderMs } from "../../../../src/base/types.ts";
import { appendReply, appendRequest } from "../../../support/messages.ts";
import { eventsOf, only, CoreFixture } from "../../../support/core-fixture.ts";
import { H, U } from "../../../support/timing.ts";

/** Returns a holder whose group lease expires at `end`. */
function holderUntil(end: number): CoreFixture {
  const node = new CoreFixture({ groupLeaseEnd: holderMs(end) });
  return node.hold();
}

function groupLease(end: HolderMs): { readonly kind: "groupLease"; readonly end: HolderMs } {
  return { kind: "groupLease", end };
}

/** Renews the leader lease until `untilMs`, with acks that do not extend the group lease. */
function renew(node: CoreFixture, untilMs: number): void {
  while (node.nowMs + H < untilMs) {
    node.after(H).tick();
    node.ack(1);
  }
}

describe("the group lease", () => {
  it("is required for a claim", () => {
    const node = new CoreFixture({ groupLeaseEnd: null });
    node.elect();
    node.persisted();
    node.ack(1);
    expect(node.view).toMatchObject({ commitIndex: 1, lastIndex: 1, isLeaseValid: true });
    node.step(groupLease(holderMs(node.nowMs + 10_000)));
    expect(node.entries.at(-1)?.kind).toBe("claim");
  });

  it("limits the deadline if it expires before the leader lease", () => {
    const node = holderUntil(700);
    expect(node.view.held?.end).toBe(700);
    node.step(groupLease(holderMs(650)));
    expect(node.view.held?.end).toBe(700);
    node.step(groupLease(holderMs(10_000)));
    expect(node.view.held?.end).toBeGreaterThan(700);
  });

  it("ends the tenure exactly when it expires, even though the leader lease is valid", () => {
    const node = holderUntil(3_000);
    renew(node, 3_000);
    node.at(2_999.9);
    expect(node.view.held).not.toBeNull();
    node.at(3_000);
    expect(node.view).toMatchObject({ held: null, isLeaseValid: true });
    expect(eventsOf(node.tick(), "lapsed")).toHaveLength(1);
  });

  it("allows a new claim once it is valid again", () => {
    const node = holderUntil(3_000);
    const before = node.view.held?.tenure.token ?? 0;
    renew(node, 3_000);
    node.at(3_000).tick();
    node.ack(1);
    node.step(groupLease(holderMs(20_000)));
    node.persisted();
    node.ack(1);
    expect(node.view.held?.tenure.token).toBeGreaterThan(before);
  });

  it("is measured on the holder clock, which includes suspended time", () => {
    const node = holderUntil(3_000);
    node.suspendedMs = 3_000;
    expect(node.view.held).toBeNull();
  });

  it("is extended by a member's reply, measured from the round's send time and reduced by the drift margin", () => {
    const node = holderUntil(3_000);
    renew(node, 2_500);
    node.after(H).tick();
    const sentAt = node.nowMs;
    node.after(50);
    node.ack(1, { groupLeaseLeftMs: 1_100 });
    expect(node.view.groupLeaseEnd).toBe(sentAt + 900);
    node.ack(1, { groupLeaseLeftMs: 200 });
    expect(node.view.groupLeaseEnd).toBe(sentAt + 900);
  });

  it("raises the token ceiling by a member's reply, and never lowers it", () => {
    const node = new CoreFixture({ groupLeaseEnd: holderMs(3_000), tokenBase: 1_000, tokenCeiling: 1_500 }).hold();
    node.ack(1, { groupLeaseLeftMs: 1_100, tokenCeiling: 1_200 });
    expect(node.core.tokenUsage.ceiling).toBe(1_500);
    node.ack(1, { groupLeaseLeftMs: 1_100, tokenCeiling: 1_700 });
    expect(node.core.tokenUsage.ceiling).toBe(1_700);
  });

  it("is not extended by a reply to an unknown round", () => {
    const node = holderUntil(3_000);
    node.receive(1, appendReply(1, { round: 999, matchIndex: 2, groupLeaseLeftMs: 60_000 }));
    expect(node.view.groupLeaseEnd).toBe(3_000);
  });

  it("is reported to the leader as a remaining time that is never negative", () => {
    const node = new CoreFixture({ groupLeaseEnd: holderMs(500) });
    node.at(100);
    expect(only(node.receive(1, appendRequest(1)), "appendReply").groupLeaseLeftMs).toBe(400);
    node.at(100 + U);
    expect(only(node.receive(1, appendRequest(1)), "appendReply").groupLeaseLeftMs).toBe(0);
  });
});
