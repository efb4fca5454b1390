/** Measures the cost of idle locks, and the memory that distinct names leave behind. */
import { readdirSync } from "node:fs";
import type { LocalGroup } from "../test/support/local-group.ts";
import { cpuMs, pidOf, residentMiB } from "./footprint.ts";
import { withGroup } from "./group.ts";
import { LoadProgram, type Log, urlsOf, withGoProgram } from "./load-program.ts";
import { type Row, scalarRow } from "./statistics.ts";

const IDLE_LOCKS = 4_000;

export function measureScale(quick: boolean, log: Log): Promise<readonly Row[]> {
  return withGoProgram(log, (go) =>
    withGroup(async (group) => {
      const program = new LoadProgram("Go", [go, "tenure", ...urlsOf(group)]);
      try {
        await program.warmUp(2_000);
        return [...(await idleLocks(group, program, quick, log)), ...(await distinctNames(group, program, quick, log))];
      } finally {
        program.stop();
      }
    }),
  );
}

/** One process holds the locks through a follower. The single caller uses the same sidecar. */
async function idleLocks(group: LocalGroup, program: LoadProgram, quick: boolean, log: Log): Promise<Row[]> {
  log(`${IDLE_LOCKS} idle locks …`);
  const leader = await group.holder();
  const first = group.members.findIndex((member) => member !== leader);
  const pids = [group.members[first] ?? leader, leader].map(({ child }) => pidOf(child));
  const [settleMs, quietMs] = quick ? [3_000, 5_000] : [12_000, 20_000];
  const measure = async (hold: number) => {
    await program.run({ callers: 0, ms: 0, first, hold });
    await new Promise((resolve) => void setTimeout(resolve, settleMs));
    const before = pids.map(cpuMs);
    await new Promise((resolve) => void setTimeout(resolve, quietMs));
    const cpu = pids.map((pid, at) => `${(((cpuMs(pid) - (before[at] ?? 0)) / quietMs) * 100).toFixed(1)} %`);
    const [threads, files] = ["task", "fd"].map((kind) => readdirSync(`/proc/${program.pid}/${kind}`).length);
    const { length: cycles } = await program.run({ callers: 1, ms: quietMs / 4, first, hold });
    const rows = [
      scalarRow(`${hold} idle locks: CPU of their sidecar, of the leader`, cpu.join(", "), hold > 0 ? "2 %" : ""),
      scalarRow(`${hold} idle locks: client threads, file descriptors`, `${threads}, ${files}`, ""),
    ];
    return { rows, cycles };
  };
  const [without, idle] = [await measure(0), await measure(IDLE_LOCKS)];
  // Fails if one of the locks was lost.
  await program.run({ callers: 0, ms: 0, first, hold: 0 });
  const ratio = `${(without.cycles / idle.cycles).toFixed(2)} x`;
  return [...without.rows, ...idle.rows, scalarRow(`cost of a cycle with ${IDLE_LOCKS} locks held`, ratio, "1.5 x")];
}

async function distinctNames(group: LocalGroup, program: LoadProgram, quick: boolean, log: Log): Promise<Row[]> {
  const total = quick ? 100_000 : 1_000_000;
  log(`${total} distinct names …`);
  const rows: Row[] = [];
  let names = 0;
  for (const part of [0.25, 0.5, 0.75, 1]) {
    let peakMiB = 0;
    while (names < part * total) {
      names += (await program.run({ callers: 64, ms: 1_000, first: 0 })).length;
      peakMiB = Math.max(peakMiB, ...group.members.map(({ child }) => residentMiB(pidOf(child))));
    }
    rows.push(scalarRow(`peak sidecar memory, up to ${part * total} names`, `${peakMiB.toFixed(0)} MiB`, "100 MiB"));
  }
  return rows;
}
