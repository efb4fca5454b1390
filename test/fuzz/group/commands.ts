/**
 * The fast-check commands for a group. A command that does not apply in the current state is a no-op, so fast-check can
 * omit any command when it shrinks a run.
 */
import fc from "fast-check";
import { TIMING, type Group } from "./group.ts";

type Pod = Group["pods"][number];
/** fast-check requires a model, but these commands do not use one. */
export type NoModel = Record<string, never>;

class GroupCommand implements fc.Command<NoModel, Group> {
  readonly #name: string;
  readonly #act: (group: Group) => void;

  constructor(name: string, act: (group: Group) => void) {
    this.#name = name;
    this.#act = act;
  }

  check(): boolean {
    return true;
  }

  run(_model: NoModel, group: Group): void {
    this.#act(group);
    group.check();
  }

  toString(): string {
    return this.#name;
  }
}

const which = fc.nat({ max: 7 });
const durations = fc.constantFrom(1, 20, 100, 300, 820, 1_000, 1_300, 2_500);

function of(name: string, act: (group: Group, pod: Pod, size: number) => void): fc.Arbitrary<GroupCommand> {
  return fc.tuple(which, which).map(
    ([at, size]) =>
      new GroupCommand(`${name}(${at}, ${size})`, (group) => {
        const pod = group.pods[at % group.pods.length];
        if (pod !== undefined) act(group, pod, size);
      }),
  );
}

/** Acts on the leader of the highest term, if there is one. */
function withLeader(group: Group, act: (leader: Pod) => void): void {
  const leaders = group.pods.filter((pod) => pod.core?.view(group.now(pod)).role === "leader");
  const [newest] = leaders.sort((a, b) => b.disk.hardState.term - a.disk.hardState.term);
  if (newest !== undefined) act(newest);
}

/** An application that confirms its resignation stops acting. */
function resign(group: Group, pod: Pod, hasStopped: boolean): void {
  if (hasStopped) group.invariants.onStop(pod.member.name);
  group.step(pod, { kind: "resign", to: null, stopped: hasStopped });
}

const commands: readonly fc.Arbitrary<GroupCommand>[] = [
  durations.map((ms) => new GroupCommand(`run(${ms})`, (group) => group.run(ms))),
  durations.map((ms) => new GroupCommand(`run(${ms})`, (group) => group.run(ms))),
  durations.map((ms) => new GroupCommand(`run(${ms})`, (group) => group.run(ms))),
  durations.map((ms) => new GroupCommand(`pause(${ms})`, (group) => group.pause(ms))),
  fc.nat({ max: 12 }).map((most) => new GroupCommand(`settle(${most})`, (group) => group.settle(most))),
  fc.nat({ max: 12 }).map((at) => new GroupCommand(`deliver(${at})`, (group) => group.deliver(at, false))),
  fc.nat({ max: 12 }).map((at) => new GroupCommand(`repeat(${at})`, (group) => group.deliver(at, true))),
  fc.nat({ max: 12 }).map((at) => new GroupCommand(`lose(${at})`, (group) => void group.inFlight.splice(at, 1))),
  of("tick", (group, pod) => group.step(pod, { kind: "tick" })),
  of("suspend", (group, pod, size) => group.suspend(pod, 300 * (1 + size))),
  of("crash", (group, pod) => group.crash(pod)),
  of("start", (group, pod) => group.start(pod)),
  of("start", (group, pod) => group.start(pod)),
  of("cut", (group, pod, size) => {
    const other = group.pods[size % group.pods.length];
    if (other !== undefined) group.cut(pod, other);
  }),
  of("isolate", (group, pod) => {
    for (const other of group.pods)
      for (const [from, to] of [
        [pod, other],
        [other, pod],
      ] as const)
        group.cut(from, to);
  }),
  of("heal", (group) => group.heal()),
  of("resign", (group, pod, size) => resign(group, pod, size % 2 === 0)),
  of("handOver", (group, _pod, size) => withLeader(group, (leader) => resign(group, leader, size % 2 === 0))),
  of("eligible", (group, pod, size) => group.step(pod, { kind: "setEligible", eligible: size % 3 !== 0 })),
  of("join", (group) => withLeader(group, (leader) => group.join(leader))),
  of("promote", (group, pod) =>
    withLeader(group, (leader) =>
      group.step(leader, { kind: "change", change: { kind: "promote", id: pod.member.id } }),
    ),
  ),
  of("demote", (group, pod) =>
    withLeader(group, (leader) =>
      group.step(leader, { kind: "change", change: { kind: "demote", id: pod.member.id } }),
    ),
  ),
  of("remove", (group, pod) =>
    withLeader(group, (leader) => {
      if (group.pods.filter(({ isRemoved }) => !isRemoved).length < 3) return;
      group.step(leader, { kind: "change", change: { kind: "remove", id: pod.member.id } });
    }),
  ),
];

export const anyCommands = fc.commands<NoModel, Group>([...commands], { maxCommands: 60, size: "max" });

/** Undoes all faults and runs long enough for two elections, including their waits. */
export function recover(group: Group): void {
  group.heal();
  for (const pod of group.pods) group.start(pod);
  for (const pod of group.pods) group.step(pod, { kind: "setEligible", eligible: true });
  group.run(12 * TIMING.leaseDurationMs);
}
