/**
 * The connection of one life of a node to the group lease. Requests may be late, get lost, or take effect after the
 * node has given up, and the API server may be away for one node or for all.
 */
import type { GroupLeaseStore, GroupObject, GroupRecord } from "../../../src/ports/group-lease.ts";
import { AWAY, type Journey } from "./memory-group-lease.ts";
import type { Life } from "../node-process.ts";
import type { Surroundings } from "../environment.ts";

export class SimulatedGroupLease implements GroupLeaseStore {
  readonly #life: Life;
  readonly #around: Surroundings;
  readonly #store: GroupLeaseStore;
  /** Whether the request that is being sent would bootstrap a new group. */
  #isBootstrap = false;

  constructor(life: Life, around: Surroundings) {
    this.#life = life;
    this.#around = around;
    this.#store = around.groupLease.connect((request) => {
      const journey = journeyOf(life, around, request === "write" && this.#isBootstrap);
      around.spectator.asked(life.machine.position, request, journey);
      return journey;
    });
  }

  read(): Promise<GroupObject | null> {
    return this.#heard(this.#store.read());
  }

  write(record: GroupRecord, version: string | null): Promise<string | null> {
    const { object } = this.#around.groupLease;
    const isNewGroup = record.groupId !== this.#life.groupId && record.groupId !== object?.record?.groupId;
    this.#isBootstrap = isNewGroup && version === (object?.version ?? null);
    return this.#heard(this.#store.write(record, version));
  }

  close(): void {
    this.#store.close();
  }

  async #heard<T>(answer: Promise<T>): Promise<T> {
    await Promise.allSettled([answer]);
    await new Promise<void>((resolve) => this.#life.machine.whenAwake(this.#life, resolve));
    return answer;
  }
}

function journeyOf({ machine }: Life, around: Surroundings, isBootstrap: boolean): Journey {
  const { chance, stormy, swarm, tally, api } = around;
  if (machine.journey !== null) return machine.journey;
  const patienceMs = swarm.groupLeaseMs / 20;
  if (api.isAway || api.cutOff.has(machine.position)) return { ...AWAY, patienceMs };
  const wayMs = (): number => Math.min(chance.exponential(patienceMs / 20), patienceMs / 3);
  if (isBootstrap) around.risky("bootstrapWrite", machine);
  if (isBootstrap && stormy && chance.happens(swarm.bootstrapFault)) {
    tally.bootstrapResponseLost += 1;
    // A response is often lost because the connection has failed, and then the next requests fail as well.
    if (chance.happens(0.7)) around.cutFromApi(machine);
    return { thereMs: wayMs(), backMs: Infinity, patienceMs };
  }
  if (!stormy || !chance.happens(swarm.apiFault)) return { thereMs: wayMs(), backMs: wayMs(), patienceMs };
  const fault = chance.pick(["apiLost", "apiAnswerLost", "apiLate"] as const);
  tally[fault] += 1;
  switch (fault) {
    case "apiLost":
      return { ...AWAY, patienceMs };
    case "apiAnswerLost":
      return { thereMs: wayMs(), backMs: Infinity, patienceMs };
    case "apiLate":
      return { thereMs: patienceMs + chance.exponential(swarm.groupLeaseMs / 2), backMs: 0, patienceMs };
  }
}
