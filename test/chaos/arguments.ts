/** Parses the command line of the chaos tests. */
import { parseArgs } from "node:util";
import { messageOf } from "../../src/base/errors.ts";
import { SLOW } from "./clock.ts";
import { FAULT_KINDS, type FaultKind, isFaultKind, rowOf } from "./kinds.ts";

export interface CampaignRequest {
  readonly kind: "run" | "plan";
  readonly seed: number;
  readonly minutes: number;
  /** Stops after this many rounds or at the time limit, whichever comes first. Null means no round limit. */
  readonly rounds: number | null;
  readonly nodes: number;
  readonly kinds: readonly FaultKind[];
  readonly leaseMs: number;
  readonly loopback: boolean;
  readonly namedLocks: boolean;
  readonly slowRate: number;
  /** Null selects dist/main.js, which is rebuilt if it is stale. */
  readonly bundle: string | null;
  /** The directory for the artifacts. If null, they are saved only after a failure, in a new directory. */
  readonly out: string | null;
}

export type Request =
  | CampaignRequest
  | { readonly kind: "help" }
  | { readonly kind: "error"; readonly message: string };

const WIDTH = Math.max(...FAULT_KINDS.map((kind) => kind.length));
const TABLE = FAULT_KINDS.map((kind) => `  ${kind.padEnd(WIDTH)}  ${rowOf(kind).description}`);

export const HELP = `npm run verify -- chaos [options]

Injects faults into real sidecars, each with an application, and checks that no lock ever has two holders.
Each application contends for the default lock, for several named locks, and for a share of a partitioned set.
The sidecars always use mutual TLS.
As root on Linux, each pod gets its own network namespace. Otherwise all pods use loopback, and faults that need root
are reported as skipped.

  --seed S       seed of the fault schedule (default: random, and printed)
  --minutes M    time limit (default: 3)
  --rounds R     stop after R rounds, if that comes first
  --nodes N      number of pods (default: 3)
  --fault A,B    inject only these faults, listed below; can be repeated
  --lease MS     lease duration (default: 1000)
  --slow RATE    clock rate of the slow pod (default: ${SLOW}); mutual exclusion is not guaranteed below 0.9
  --loopback     do not use network namespaces, even as root
  --no-named-locks
                 use the default lock only, without named locks, shares and bursts
  --bundle FILE  the sidecar to test (default: dist/main.js, rebuilt if stale)
  --out DIR      save the records, logs and timeline in DIR; they are always saved after a failure
  --plan         print the first rounds of the schedule without running them
  --help         print this help

Faults:
${TABLE.join("\n")}

Exit status: 0 on success, 1 for a violation or timeout, 2 for a usage error, 130 after Ctrl-C.
`;

const OPTIONS = {
  seed: { type: "string" },
  minutes: { type: "string" },
  rounds: { type: "string" },
  nodes: { type: "string" },
  fault: { type: "string", multiple: true },
  lease: { type: "string" },
  slow: { type: "string" },
  loopback: { type: "boolean" },
  "no-named-locks": { type: "boolean" },
  bundle: { type: "string" },
  out: { type: "string" },
  plan: { type: "boolean" },
  help: { type: "boolean", short: "h" },
} as const;

const MAX_SEED = 2 ** 31;
const MAX_NODES = 9;

export function readArguments(args: readonly string[]): Request {
  try {
    const { values } = parseArgs({ args: [...args], options: OPTIONS, strict: true, allowPositionals: false });
    if (values.help === true) return { kind: "help" };
    return {
      kind: values.plan === true ? "plan" : "run",
      seed: numberOf("seed", values.seed, Math.floor(Math.random() * MAX_SEED), 0, 2 ** 52),
      minutes: numberOf("minutes", values.minutes, 3, 0.1, 10_000, false),
      rounds: values.rounds === undefined ? null : numberOf("rounds", values.rounds, 1, 1, 1_000_000),
      nodes: numberOf("nodes", values.nodes, 3, 1, MAX_NODES),
      kinds: kindsOf(values.fault ?? []),
      leaseMs: numberOf("lease", values.lease, 1_000, 300, 60_000),
      loopback: values.loopback === true,
      namedLocks: values["no-named-locks"] !== true,
      slowRate: numberOf("slow", values.slow, SLOW, 0.1, 1, false),
      bundle: values.bundle ?? null,
      out: values.out ?? null,
    };
  } catch (error) {
    return { kind: "error", message: messageOf(error) };
  }
}

/** Returns the command that replays these rounds. */
export function replayOf(request: CampaignRequest, rounds: number): string {
  const { seed, nodes, leaseMs, loopback, namedLocks, kinds, slowRate } = request;
  const hasAllKinds = kinds.length === FAULT_KINDS.length && kinds.every((kind, at) => kind === FAULT_KINDS[at]);
  const faults = hasAllKinds ? "" : ` --fault ${kinds.join(",")}`;
  const lease = leaseMs === 1_000 ? "" : ` --lease ${leaseMs}`;
  const slow = slowRate === SLOW ? "" : ` --slow ${slowRate}`;
  const where = loopback ? " --loopback" : "";
  const locks = namedLocks ? "" : " --no-named-locks";
  const base = `npm run verify -- chaos --seed ${seed} --nodes ${nodes} --rounds ${rounds} --minutes 10000`;
  return `${base}${faults}${lease}${slow}${where}${locks}`;
}

function kindsOf(lists: readonly string[]): readonly FaultKind[] {
  if (lists.length === 0) return FAULT_KINDS;
  return lists
    .flatMap((list) => list.split(","))
    .map((text) => {
      if (!isFaultKind(text)) throw new Error(`--fault ${text}: unknown fault; see --help`);
      return text;
    });
}

function numberOf(
  name: string,
  text: string | undefined,
  fallback: number,
  low: number,
  high: number,
  isInteger = true,
): number {
  const value = text === undefined ? fallback : Number(text);
  if (text?.trim() === "" || !(value >= low && value <= high) || (isInteger && !Number.isInteger(value))) {
    throw new Error(`--${name} must be ${isInteger ? "an integer" : "a number"} from ${low} to ${high}, got ${text}`);
  }
  return value;
}
