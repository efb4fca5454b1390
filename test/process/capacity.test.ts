/**
 * Named locks at their documented limits: a full table of the longest names, with mutual TLS, the flags of the image,
 * the default timing and the TypeScript client. support/loaded-group.ts lists what must hold throughout.
 *
 * After a leader crash, holders have a margin of less than a second, so this file needs an idle machine.
 */
import { describe, expect, it } from "vitest";
import { MAX_LOCK_NAME_BYTES, MAX_LOCKS, MAX_SHARED_LOCKS } from "../../src/base/limits.ts";
import type { LockListResponse } from "../../src/features/locks/api.ts";
import type { Sidecar } from "../support/sidecar.ts";
import { expectWithin } from "../support/timeout.ts";
import { LoadedGroup } from "./support/loaded-group.ts";

/** A grace period would last 5 s from the last heartbeat before the handover, which is at most 0.4 s earlier. */
const SHORTER_THAN_GRACE_MS = 4_000;
const HELD = 'tenure_locks{state="held"}';

/** Each quote takes two bytes in a message, so these names make the largest messages. */
const longest = (prefix: string, bytes = MAX_LOCK_NAME_BYTES): string => prefix.padEnd(bytes, '"');

/** A full lock table, and the pod that is meant to hold each lock. */
class FullTable {
  readonly #pods: LoadedGroup;
  readonly #holders = new Map<string, string>();
  #nextOrder = 0;

  constructor(pods: LoadedGroup, holders: readonly Sidecar[]) {
    this.#pods = pods;
    for (let at = 0; at < MAX_LOCKS; at += 1) this.#add(holders[at % holders.length]?.name ?? "");
  }

  namesIn(pod: string): readonly string[] {
    return [...this.#holders].filter(([, holder]) => holder === pod).map(([name]) => name);
  }

  /** The application requests all of its locks in one burst. */
  async acquire(pod: string): Promise<void> {
    const names = this.namesIn(pod);
    const application = this.#pods.application(pod);
    application.send({ do: "acquire", names });
    await this.#pods.until(`${pod} to hold ${names.length} locks`, () => application.tokens.size === names.length);
  }

  /** Frees one lock to make room for a new one. The leader cannot grant that one during a grace period. */
  async replaceOne(leader: Sidecar): Promise<void> {
    const [name = "", pod = ""] = this.#holders.entries().next().value ?? [];
    const application = this.#pods.application(pod);
    this.#holders.delete(name);
    application.send({ do: "release", name });
    await this.untilLeaderCounts(leader, MAX_LOCKS - 1);
    const added = this.#add(pod);
    application.send({ do: "acquire", names: [added] });
    await this.#pods.until(`${pod} to acquire a new lock`, () => application.tokens.has(added));
  }

  async untilLeaderCounts(leader: Sidecar, count: number): Promise<void> {
    await this.#pods.until(`${leader.name} to count ${count} locks`, async () => (await leader.metric(HELD)) === count);
  }

  /** The leader must list every lock with its holder, and with the token that the application received. */
  async expectListedBy(leader: Sidecar): Promise<void> {
    await this.untilLeaderCounts(leader, MAX_LOCKS);
    const { locks } = JSON.parse((await leader.request("GET", "/locks")).text) as LockListResponse;
    const listed = new Map(locks?.map(({ name, holder, token }) => [name, `${holder} ${token}`]));
    const wrong = [...this.#holders].filter(
      ([name, pod]) => listed.get(name) !== `${pod} ${this.#pods.application(pod).tokens.get(name)}`,
    );
    expect(wrong.slice(0, 3), `${wrong.length} locks differ`).toEqual([]);
  }

  #add(pod: string): string {
    const name = longest(`orders/${this.#nextOrder}`);
    this.#nextOrder += 1;
    this.#holders.set(name, pod);
    return name;
  }
}

/** Returns the leader and then the followers. */
async function rolesOf({ group }: LoadedGroup): Promise<readonly [Sidecar, Sidecar, Sidecar]> {
  const leader = await group.untilFormed();
  const [one, other] = group.othersThan(leader);
  if (one === undefined || other === undefined) throw new Error("expected three members");
  return [leader, one, other];
}

async function expectUnchangedLeadership(leader: Sidecar, during: () => Promise<unknown>): Promise<void> {
  const { token } = await leader.leader();
  await during();
  expect(await leader.leader(), "the leader keeps its lease").toMatchObject({ isLeader: true, token });
}

describe("a full lock table", () => {
  // The second pod takes over from the first and then crashes. It thus inherits, and loses, none, all or a third.
  it.each([
    { where: "in the leader's pod", positions: [0] },
    { where: "in a follower's pod", positions: [1] },
    { where: "spread over all pods", positions: [0, 1, 2] },
  ])("$where outlasts a handover, a leader crash and a rolling restart", async ({ positions }) => {
    const pods = await LoadedGroup.start();
    const { group } = pods;
    const roles = await rolesOf(pods);
    const [first, second] = roles;
    const table = new FullTable(
      pods,
      roles.filter((_, position) => positions.includes(position)),
    );
    await expectUnchangedLeadership(first, () => Promise.all(group.names.map((pod) => table.acquire(pod))));
    await table.expectListedBy(first);

    const handoverMs = performance.now();
    expect((await first.request("POST", "/resign", { body: { to: second.name } })).status).toBe(200);
    await table.replaceOne(second);
    expectWithin("a new grant after the handover", performance.now() - handoverMs, SHORTER_THAN_GRACE_MS);
    await table.expectListedBy(second);

    await pods.crashPod(second.name);
    await pods.until("a new leader", async () => (await group.leaderResponses()).some(({ isLeader }) => isLeader));
    const third = await group.untilAgreed();
    await table.untilLeaderCounts(third, MAX_LOCKS - table.namesIn(second.name).length);
    await pods.startPod(second.name);
    await table.acquire(second.name);
    // This waits for the end of the grace period, by which every grant of the crashed leader has expired.
    await table.replaceOne(third);
    await table.expectListedBy(third);

    // The leader goes first, so that the restart includes at least one more handover.
    for (const { name } of await rolesOf(pods)) {
      await pods.deletePod(name);
      await pods.startPod(name);
      await table.acquire(name);
      await table.expectListedBy(await group.untilFormed());
    }
  });
});

describe("the largest shares", () => {
  it("are assigned, rebalanced and released without costing the leader its lease", async () => {
    const pods = await LoadedGroup.start();
    const [leader, follower] = await rolesOf(pods);
    const setBytes = MAX_LOCK_NAME_BYTES - `/${MAX_SHARED_LOCKS - 1}`.length;
    const sets = Array.from({ length: MAX_LOCKS / MAX_SHARED_LOCKS }, (_, at) => longest(`set-${at}`, setBytes));
    const join = ({ name }: Sidecar): void => {
      for (const set of sets) pods.application(name).send({ do: "share", set, of: MAX_SHARED_LOCKS });
    };
    const untilHolds = ({ name }: Sidecar, count: number): Promise<void> =>
      pods.until(`${name} to hold ${count} partitions`, () => pods.application(name).tokens.size === count);

    await expectUnchangedLeadership(leader, async () => {
      join(leader);
      await untilHolds(leader, MAX_LOCKS);
      join(follower);
      await untilHolds(follower, MAX_LOCKS / 2);
      await pods.stopApplication(leader.name);
      await untilHolds(follower, MAX_LOCKS);
      await pods.stopApplication(follower.name);
      await pods.until("an empty table", async () => (await leader.metric(HELD)) === 0);
    });
  });
});
