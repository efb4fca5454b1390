/**
 * Measures named locks through the shipped client libraries, against etcd's native Go client in the same run.
 *
 * Each program in bench/load reads one `LoadCommand` per line, and prints the acquire latencies in milliseconds as one
 * JSON array. Its callers acquire and release locks in a closed loop, with a new name for every cycle, and are spread
 * over the three servers. The programs take turns, and each round shifts the callers by one server.
 */
import { execFileSync, spawn } from "node:child_process";
import { globSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { missingProgram } from "../test/support/example-worker.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import { hasEtcd, portOf, withEtcd } from "./etcd.ts";
import { cpuMs, pidOf, residentMiB } from "./footprint.ts";
import { withGroup } from "./leader-changes.ts";
import { median, type Row, rowOf, scalarRow } from "./statistics.ts";

export interface LoadCommand {
  readonly callers: number;
  readonly ms: number;
  /** The index of the first caller's server. */
  readonly first: number;
  /** The number of other locks to hold on that server from now on. Only the Go program supports it. */
  readonly hold?: number;
}

type Log = (text: string) => void;

const LOAD = join(import.meta.dirname, "load");
const CLIENTS = join(import.meta.dirname, "..", "clients");
/** One for each server, so that a single caller is measured on the leader and on both followers. */
const ROUNDS = [0, 1, 2];
const IDLE_LOCKS = 4_000;

class LoadProgram {
  readonly name: string;
  readonly pid: number;
  readonly #child;
  readonly #results: AsyncIterator<string, undefined>;

  constructor(name: string, [program = "", ...args]: readonly string[]) {
    const env = { ...process.env, PYTHONPATH: join(CLIENTS, "python", "src"), PYTHONDONTWRITEBYTECODE: "1" };
    this.name = name;
    this.#child = spawn(program, args, { env, stdio: ["pipe", "pipe", "inherit"] });
    this.pid = pidOf(this.#child);
    this.#results = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  async run(command: LoadCommand): Promise<readonly number[]> {
    this.#child.stdin.write(`${JSON.stringify(command)}\n`);
    const { value } = await this.#results.next();
    if (value === undefined) throw new Error(`the load program for ${this.name} has exited`);
    return JSON.parse(value) as number[];
  }

  stop(): void {
    this.#child.kill("SIGKILL");
  }
}

/** Needs Go. Python, Java and etcd are measured if they are installed. */
export function measureLibraries(quick: boolean, log: Log): Promise<readonly Row[]> {
  return withGoProgram(log, (go, directory) => {
    const java = missingProgram(["javac"]) === null ? buildJava(directory) : null;
    return withGroup(false, async (group) => {
      const urls = urlsOf(group);
      const python = ["python3", join(LOAD, "load.py")];
      const hasPython = missingProgram(["python3"]) === null;
      const measure = async (etcd: readonly LoadProgram[]): Promise<readonly Row[]> => {
        const inGo = [...etcd, new LoadProgram("Go", [go, "tenure", ...urls])];
        const others = [
          new LoadProgram("TypeScript", [process.execPath, join(LOAD, "load.ts"), ...urls]),
          ...(java === null ? [] : [new LoadProgram("Java", [...java, ...urls])]),
          ...(hasPython ? ["threads", "asyncio"] : []).map(
            (mode) => new LoadProgram(`Python, ${mode}`, [...python, mode, ...urls]),
          ),
        ];
        try {
          const ms = quick ? 700 : 2_000;
          log("warming up …");
          for (const program of [...inGo, ...others]) for (const each of [1, ms]) await warmUp(program, each);
          return [
            ...(await compare(inGo, 1, ms, log)),
            ...(await compare([...inGo, ...others], 16, ms, log)),
            ...(await compare(inGo, 64, ms, log)),
          ];
        } finally {
          for (const program of [...inGo, ...others]) program.stop();
        }
      };
      if (!hasEtcd()) return measure([]);
      const endpoints = ROUNDS.map((member) => `127.0.0.1:${portOf(member)}`);
      return withEtcd(() => measure([new LoadProgram("etcd", [go, "etcd", ...endpoints])]));
    });
  });
}

/** Measures the cost of idle locks, and the memory that distinct names leave behind. */
export function measureScale(quick: boolean, log: Log): Promise<readonly Row[]> {
  return withGoProgram(log, (go) =>
    withGroup(false, async (group) => {
      const program = new LoadProgram("Go", [go, "tenure", ...urlsOf(group)]);
      try {
        for (const ms of [1, 2_000]) await warmUp(program, ms);
        return [...(await idleLocks(group, program, quick, log)), ...(await distinctNames(group, program, quick, log))];
      } finally {
        program.stop();
      }
    }),
  );
}

async function withGoProgram(
  log: Log,
  measure: (program: string, directory: string) => Promise<readonly Row[]>,
): Promise<readonly Row[]> {
  if (missingProgram(["go"]) !== null) {
    log("skipping the library benchmarks, which need Go");
    return [];
  }
  const directory = mkdtempSync(join(tmpdir(), "tenure-bench-"));
  try {
    const program = join(directory, "load");
    execFileSync("go", ["build", "-o", program, "."], { cwd: join(LOAD, "go"), stdio: "inherit" });
    return await measure(program, directory);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function buildJava(directory: string): readonly string[] {
  const sources = globSync(join(CLIENTS, "java", "client", "src", "main", "java", "**", "*.java"));
  execFileSync("javac", ["-d", directory, join(LOAD, "Load.java"), ...sources]);
  return ["java", "-cp", directory, "Load"];
}

function urlsOf(group: LocalGroup): readonly string[] {
  return group.members.map(({ ports }) => `127.0.0.1:${ports.api}`);
}

/** The first acquisitions in a new group take seconds, and the JIT compilers need some load. */
function warmUp(program: LoadProgram, ms: number): Promise<unknown> {
  return program.run({ callers: 16, ms, first: 0 });
}

async function compare(programs: readonly LoadProgram[], callers: number, ms: number, log: Log): Promise<Row[]> {
  const who = callers === 1 ? "1 caller" : `${callers} callers`;
  log(`named locks, ${who} …`);
  const results = programs.map((program) => ({ program, rounds: [] as (readonly number[])[] }));
  for (const first of ROUNDS) {
    for (const { program, rounds } of results) rounds.push(await program.run({ callers, ms, first }));
  }
  const etcd = results.find(({ program }) => program.name === "etcd")?.rounds.flat();
  return results.flatMap(({ program: { name }, rounds }) => {
    const latencies = rounds.flat();
    const rate = `${((latencies.length * 1_000) / (ROUNDS.length * ms)).toFixed(0)} /s`;
    const rows = [
      scalarRow(`${who}, ${name}: cycles`, rate, "", ROUNDS.length),
      rowOf(`${who}, ${name}: acquire`, latencies, "ms", ""),
    ];
    if (etcd === undefined || name === "etcd") return rows;
    const ratios = [latencies.length / etcd.length, median(latencies) / median(etcd)];
    const shown = ratios.map((ratio) => `${ratio.toFixed(2)} x`).join(", ");
    const goal = name === "Go" ? "3 x, 0.5 x" : "1 x";
    return [...rows, scalarRow(`${who}, ${name} / etcd: cycles, latency`, shown, goal)];
  });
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
