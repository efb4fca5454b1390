/** Demoting a voter to a learner (ADR 8). */
import { describe, expect, it } from "vitest";
import { memberAt } from "../../../support/cluster.ts";
import { baseOf, config, configurationOf, demote, hardStateOf, noop, votersOf } from "../../../support/entries.ts";
import { appendRequest } from "../../../support/messages.ts";
import { sent, sentTo, CoreFixture } from "../../../support/core-fixture.ts";
import { D, U } from "../../../support/timing.ts";

describe("a demoted voter", () => {
  it("is not needed for commits, still receives appends, and can be promoted again", () => {
    const node = new CoreFixture({ base: baseOf(configurationOf([0, 1])) }).hold();
    node.change(demote(1));
    const demotionIndex = node.view.lastIndex;
    node.persisted();
    expect(node.view).toMatchObject({ commitIndex: demotionIndex, configuration: configurationOf([0], [1]) });
    expect(node.core.removed).toEqual([]);

    // A sole voter unlists its recovery ticket in a further entry.
    node.persisted();
    expect(sentTo(node.after(100).tick(), 1)).toHaveLength(1);
    node.ack(1);
    node.change({ kind: "promote", id: memberAt(1).id });
    expect(node.view.configuration).toMatchObject(votersOf(2));
  });

  it("does not cost the leader the lock, even if it is unresponsive", () => {
    const node = new CoreFixture({ base: baseOf(configurationOf([0, 1])) }).hold();
    const { tenure } = node.view.held ?? {};
    node.after(U - 1).tick();
    node.change(demote(1));
    node.persisted();
    node.after(U - 1).tick();
    expect(node.view.held).toMatchObject({ tenure });
  });

  it("does not campaign", () => {
    const node = new CoreFixture({ self: 1, hardState: hardStateOf(1) });
    const entries = [noop(1, 1), config(2, 1, configurationOf([0, 2], [1]))];
    node.receive(0, appendRequest(1, { entries, commitIndex: 2 }));
    expect(sent(node.after(100 * D).tick(), "preVoteRequest")).toEqual([]);
  });
});
