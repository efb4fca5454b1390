/** What the keeper of the group lease asks of the API server. */
import { setImmediate as turn } from "node:timers/promises";
import { expect, it } from "vitest";
import { holderMs, monotonicMs } from "../../../../src/base/types.ts";
import { GroupLeaseManager } from "../../../../src/node/group-lease/manager.ts";
import type { OwnGroup } from "../../../../src/node/group-lease/policy.ts";
import { MemoryGroupLease } from "../../../simulation/ports/memory-group-lease.ts";

const OWN: OwnGroup = {
  groupId: "a".repeat(32),
  tokenBase: 5_000,
  wantedTokenCeiling: 6_000,
  isShortOfTokens: false,
  standing: "leads",
  end: null,
  leader: "10.0.0.1:7400",
  holder: null,
  pair: null,
  isVacant: false,
};

/** Of a leader, whose group the object names. Time stands still. */
function keeperOf(object: MemoryGroupLease): GroupLeaseManager {
  const now = { monotonicMs: monotonicMs(1_000), holderMs: holderMs(1_000) };
  const clock = { now: () => now, monotonic: () => now.monotonicMs, wakeAt: () => () => undefined };
  object.put({ ...OWN, pair: null, isReleased: false, durationMs: 60_000 });
  return new GroupLeaseManager({
    store: object.connect(),
    clock: { ...clock, toMonotonicNs: () => 0n, wallSeconds: () => 0 },
    clockDrift: 0.1,
    random: () => 0,
    situation: () => ({
      own: OWN,
      durationMs: 60_000,
      isNobodyElse: false,
      othersMayHold: false,
      isLeaving: false,
      isBusy: false,
    }),
    newGroup: () => expect.fail("it has a group"),
    onOutcome: () => undefined,
    fail: (error) => expect.fail(String(error)),
  });
}

it("writes once, however long the disk of a leader takes to hear of it", async () => {
  const object = new MemoryGroupLease((_delayMs, action) => void setImmediate(action));
  const keeper = keeperOf(object);
  keeper.start();
  for (let turns = 0; turns < 100; turns += 1) await turn();
  expect(object.object?.version).toBe("2");
  void keeper.stop();
});

it("releases its group also where it has not seen the object yet", async () => {
  const object = new MemoryGroupLease((_delayMs, action) => void setImmediate(action));
  await keeperOf(object).release(OWN.groupId, 2_000);
  expect(object.object?.record?.isReleased).toBe(true);
});
