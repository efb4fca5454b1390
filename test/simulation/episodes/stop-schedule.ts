/**
 * Stops pods and returns them with their disks, while the API server, DNS and the network between the pods disappear
 * and return in any order, as in a reboot. A schedule can be played with SIGTERM and with SIGKILL.
 */
import * as fc from "fast-check";
import { NodeApplication } from "../../../src/node/services/application.ts";
import { DEFAULTS } from "../../integration/support/lock-clients.ts";
import { NodeWorld } from "../engine/node-world.ts";
import type { RequestTiming } from "../engine/ports/memory-group-lease.ts";

/** Times are in milliseconds since the start of the schedule. */
interface Outage {
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface StopSchedule {
  /** One element for each pod, beginning with the leader. Null if the pod keeps running. */
  readonly pods: readonly (Outage | null)[];
  /** How long after SIGTERM a pod is killed. */
  readonly graceMs: number;
  readonly hasNewAddresses: boolean;
  readonly api: Outage | null;
  /** Whether the API server still applies the requests that it no longer answers, for its first second. */
  readonly losesResponses: boolean;
  readonly dns: Outage | null;
  readonly network: Outage | null;
  readonly apiLatencyMs: number;
  readonly syncMs: number;
}

const STEP_MS = 50;
/** Long enough for all recovery tickets to be published. */
const SETTLE_MS = 5_000;
const SIGNAL_AT_MS = 3_000;
/** Later than any pod is killed. */
const RETURN_AT_MS = 40_000;
/** Longer than the group lease. */
const LONGEST_WAIT_MS = 330_000;
const STABLE_MS = 5_000;
/** A stopped API server refuses connections, so requests fail quickly. */
const REQUEST_TIMEOUT_MS = 200;

const around = (atMs: number, withinMs: number): fc.Arbitrary<number> =>
  fc.integer({ min: atMs, max: atMs + withinMs });

/** Biased toward the moments at which a pod releases its group: at once, or when its pledge of 2 s or 10 s expires. */
const disappearance = fc.oneof(
  around(0, SIGNAL_AT_MS),
  around(SIGNAL_AT_MS, 200),
  around(SIGNAL_AT_MS + 500, 2_500),
  around(SIGNAL_AT_MS + 8_000, 3_000),
);
const outage = fc.option(fc.record({ fromMs: disappearance, untilMs: around(RETURN_AT_MS - 5_000, 20_000) }), {
  freq: 4,
});

export function stopSchedules(size: number): fc.Arbitrary<StopSchedule> {
  const fromMs = fc.oneof(around(SIGNAL_AT_MS, 20), around(SIGNAL_AT_MS, 3_000));
  const stop = fc.record({ fromMs, untilMs: around(RETURN_AT_MS, 1_000) });
  const lateStop = fc.record({ fromMs, untilMs: around(RETURN_AT_MS, 20_000) });
  const podsOf = (pod: fc.Arbitrary<Outage | null>): fc.Arbitrary<(Outage | null)[]> =>
    fc.array(pod, { minLength: size, maxLength: size });
  return fc.record({
    pods: fc.oneof(podsOf(stop), podsOf(lateStop), podsOf(fc.option(stop, { freq: 3 }))),
    graceMs: fc.constantFrom(30_000, 10_000, 2_000, 50),
    hasNewAddresses: fc.boolean(),
    api: outage,
    losesResponses: fc.boolean(),
    dns: outage,
    network: outage,
    apiLatencyMs: fc.integer({ min: 1, max: 50 }),
    syncMs: fc.integer({ min: 0, max: 20 }),
  });
}

/** The time without a leader: in total, and since the last pod or service has returned. */
export interface Leaderless {
  readonly totalMs: number;
  readonly afterReturnMs: number;
}

/** Plays the schedule with default settings. */
export async function play(schedule: StopSchedule, signal: "SIGTERM" | "SIGKILL"): Promise<Leaderless> {
  const { pods, api, dns, network } = schedule;
  const world = await NodeWorld.formed(pods.length, DEFAULTS);
  world.syncMs = () => schedule.syncMs;
  scheduleOutages(world, schedule);
  const leader = world.leader();
  for (const [index, stop] of pods.entries()) {
    if (stop !== null) scheduleStop(world, (leader + index) % pods.length, stop, schedule, signal);
  }
  await world.run(SETTLE_MS, SETTLE_MS);
  const endMs = Math.max(0, ...[...pods, api, dns, network].map((each) => each?.untilMs ?? 0));
  let [totalMs, afterReturnMs, ledMs] = [0, 0, 0];
  for (let atMs = 0; atMs < endMs + LONGEST_WAIT_MS && ledMs < STABLE_MS; atMs += STEP_MS) {
    await world.run(STEP_MS, STEP_MS);
    const isLed = world.holders().length > 0;
    if (!isLed) totalMs += STEP_MS;
    if (!isLed && atMs > endMs) afterReturnMs += STEP_MS;
    ledMs = isLed && atMs > endMs ? ledMs + STEP_MS : 0;
  }
  return { totalMs, afterReturnMs };
}

function during(world: NodeWorld, period: Outage | null, begin: () => void, end: () => void): void {
  if (period === null) return;
  world.after(SETTLE_MS + period.fromMs, begin);
  world.after(SETTLE_MS + period.untilMs, end);
}

function scheduleOutages(world: NodeWorld, { api, dns, network, apiLatencyMs, losesResponses }: StopSchedule): void {
  const ordinals = world.ordinals();
  const available = { requestMs: apiLatencyMs, responseMs: apiLatencyMs, timeoutMs: REQUEST_TIMEOUT_MS };
  const setApi = (changes: Partial<RequestTiming>): void => {
    for (const pod of ordinals) world.setApiTiming(pod, { ...available, ...changes });
  };
  const stopApi = (): void => {
    setApi({ responseMs: Infinity });
    world.after(losesResponses ? 1_000 : 0, () => setApi({ requestMs: Infinity }));
  };
  const setDns = (isDown: boolean) => (): void => void (world.directory.isDown = isDown);
  const partition = (): void => {
    for (const pod of ordinals) world.isolate(pod);
  };
  setApi({});
  during(world, api, stopApi, () => setApi({}));
  during(world, dns, setDns(true), setDns(false));
  during(world, network, partition, () => world.heal());
}

function scheduleStop(world: NodeWorld, pod: number, stop: Outage, schedule: StopSchedule, signal: string): void {
  const machine = world.machine(pod);
  const begin = (): void => {
    // The application has just polled, so a leader must let its deadline pass.
    new NodeApplication(world.node(pod)).leader();
    if (signal === "SIGKILL") return machine.crash();
    machine.stopKeepingDisk(0);
    world.after(schedule.graceMs, () => machine.crash());
  };
  during(world, stop, begin, () => {
    if (schedule.hasNewAddresses) machine.addresses += 1;
    machine.start();
  });
}
