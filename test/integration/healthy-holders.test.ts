/** A healthy pod keeps its locks, shares and jobs when any one other pod crashes, whenever that pod returns. */
import { describe, expect, it, vi } from "vitest";
import { present } from "../../src/base/assert.ts";
import { DEFAULT_TIMING } from "../simulation/configuration/scenario.ts";
import { outsideMicrotasks } from "../simulation/engine/microtasks.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { type KnownLimit, playTrial, type Trial } from "../simulation/episodes/healthy-holders.ts";
import { IS_FULL_SIZE } from "../support/full-size.ts";

type Crash = Pick<Trial, "pods" | "leaseMs" | "apiMs" | "victim" | "failure">;

const FINE_STEP_MS = 50;
const TIMEOUT_MS = 900_000;
const CRASHES = (["leader", "follower"] as const).flatMap((victim) =>
  (["crashes", "loses its disk"] as const).map((failure) => ({ victim, failure })),
);

/**
 * Returns the trials that stop work, apart from those that meet the excepted limit. Each has another seed, so that the
 * crash falls on another part of the heartbeat interval.
 */
async function stoppingAmong(trials: readonly Omit<Trial, "seed">[], excepted?: KnownLimit): Promise<readonly Trial[]> {
  const stopping = [];
  for (const [nth, each] of trials.entries()) {
    const trial = { ...each, seed: nth + 1 };
    const { leastMarginMs, knownLimit } = await outsideMicrotasks(() => playTrial(trial));
    if (leastMarginMs < 0 && knownLimit !== excepted) stopping.push(trial);
  }
  return stopping;
}

function stoppingTrials(
  crash: Crash,
  returns: readonly (number | null)[],
  excepted?: KnownLimit,
): Promise<readonly Trial[]> {
  return stoppingAmong(
    returns.map((returnMs) => ({ ...crash, history: "nothing", delayMs: 0, returnMs })),
    excepted,
  );
}

/** The times of return, until the failover is over. Only a pair's leader with its disk can disturb a bootstrap. */
function returnsOf({ pods, victim, failure, leaseMs }: Crash): readonly number[] {
  const isCritical = pods === 2 && victim === "leader" && failure !== "loses its disk";
  const stepMs = isCritical || IS_FULL_SIZE ? FINE_STEP_MS : leaseMs / 2;
  return Array.from({ length: 1 + (1.5 * leaseMs) / stepMs }, (_, step) => step * stepMs);
}

describe.each([3, 5])("the other pods of %i keep their locks", (pods) => {
  describe.each([2_000, 3_000, 4_000, 5_000, 15_000])("with a lease of %i ms", { timeout: TIMEOUT_MS }, (leaseMs) => {
    it.each(["leader", "follower"] as const)("if the %s stays down", async (victim) => {
      const crash = { pods, leaseMs, apiMs: 20, victim, failure: "loses its disk" } as const;
      expect(await stoppingTrials(crash, [null, null, null, null])).toEqual([]);
    });

    it.each(CRASHES)("if the $victim $failure and returns", async (how) => {
      const crash = { pods, leaseMs, apiMs: 20, ...how };
      expect(await stoppingTrials(crash, returnsOf(crash))).toEqual([]);
    });
  });
});

describe.each([2_000, 5_000])("the survivor of a pair keeps its locks with a lease of %i ms", (leaseMs) => {
  describe.each([20, 100, 200])("and API requests of %i ms", { timeout: TIMEOUT_MS }, (apiMs) => {
    it.each(["leader", "follower"] as const)("if the %s stays down", async (victim) => {
      const crash = { pods: 2, leaseMs, apiMs, victim, failure: "loses its disk" } as const;
      expect(await stoppingTrials(crash, [null, null, null, null])).toEqual([]);
    });

    it.each(CRASHES)("if the $victim $failure and returns", async (how) => {
      const crash = { pods: 2, leaseMs, apiMs, ...how };
      expect(await stoppingTrials(crash, returnsOf(crash))).toEqual([]);
    });

    it("if the leader pauses and wakes", async () => {
      const pause = { pods: 2, leaseMs, apiMs, victim: "leader", failure: "pauses" } as const;
      expect(
        await stoppingTrials(pause, returnsOf(pause), "a pair's leader returns while its group is replaced"),
      ).toEqual([]);
    });
  });
});

describe.each([2, 3])(
  "the other pods of %i keep their locks if the leader crashes",
  { timeout: TIMEOUT_MS },
  (pods) => {
    const crash = { pods, leaseMs: 2_000, apiMs: 20, victim: "leader", failure: "crashes", returnMs: null } as const;
    /** From just after the first commit until the predecessor's promises have expired. */
    const LATER_MS = [15, 50, 200, 390, 410, 1_000, 2_000, 4_000, 8_000];

    it.each(["a handover", "a stretched handover"] as const)("at any step of %s, or after it", async (history) => {
      const delays = [0, 0.3, 0.6, 1, 2, 3, 4, 5, 6, 8, ...LATER_MS];
      expect(await stoppingAmong(delays.map((delayMs) => ({ ...crash, history, delayMs })))).toEqual([]);
    });

    it("after it has raised its lease for a new pod", async () => {
      const trials = LATER_MS.map((delayMs) => ({ ...crash, history: "a longer lease", delayMs }) as const);
      expect(await stoppingAmong(trials)).toEqual([]);
    });
  },
);

// Otherwise the first step after the start of the write could begin an election, which would extend the pledge.
it("the survivor of a pair pauses its elections as soon as it sends its bootstrap write", async () => {
  const world = await NodeWorld.formed(2, { timing: DEFAULT_TIMING });
  await world.until("both tickets are published", () => world.groupLease.object?.record?.tickets?.length === 2);
  const survivor = world.follower();
  const { groupLease, replica } = world.node(survivor);
  const updatePolicy = vi.spyOn(present(replica, "the pod is a member").groupLease, "updateTicketPolicy");
  world.setApiTiming(survivor, { requestMs: 100, responseMs: 100, timeoutMs: 20_000 });

  await world.kill(world.leader());
  await world.until("the write is sent", () => groupLease.isTicketInUse);
  expect(updatePolicy).toHaveBeenLastCalledWith(false, true);
});
