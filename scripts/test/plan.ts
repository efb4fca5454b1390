/** Translates the arguments of `npm test` into the vitest runs that they request. */
import { filesOf, isPart, ON_CLUSTER, type Part, PARTS } from "../../test/parts.ts";
import { pathsChangedSince, testsFor } from "./areas.ts";
import { ROOT } from "./spawn.ts";

/** One vitest process. */
export interface Tests {
  readonly name: string;
  /** The arguments for vitest. */
  readonly args: readonly string[];
  readonly needsCluster?: boolean;
  /** See `RunInfo.isRequested`. */
  readonly isRequested?: true;
}

export interface Plan {
  readonly hasStaticChecks: boolean;
  /** Stages run in order, and the vitest processes of a stage run concurrently. */
  readonly stages: readonly (readonly Tests[])[];
  readonly hasFreshSeeds?: true;
  /** Whether .ci/run has installed the tools for this run, so that no test may be skipped for lack of one. */
  readonly hasTools?: true;
}

const USAGE = `usage: npm test -- [FILTER... | --gate | --full | --changed=COMMIT | --part=<${PARTS.join("|")}>]`;

/** Includes the words of .ci/run, which as filters would select a few unrelated tests, and pass. */
const OWN_WORD = /^(?:--(?:gate|full|all|changed|part|help)\b|(?:gate|full|changed)$)/u;

/** The parts that measure real time have the machine to themselves. Those in one row can share its workers. */
const AFTER_GATE: readonly (readonly Part[])[] = [
  ["sockets"],
  ["process", "clients"],
  ["cluster", "nodes"],
  ["api-server-and-builds"],
  ["capacity"],
  ["searches-packaging-databases"],
];

function testsOf(parts: readonly Part[], files: readonly string[] = []): Tests {
  return {
    name: parts.join("+"),
    args: [...parts.map((part) => `--project=${part}`), ...files],
    needsCluster: parts.some((part) => ON_CLUSTER.has(part)),
  };
}

/** The tests on real databases and on Kubernetes mostly wait, so they run beside the others. */
const GATE_STAGE = [
  testsOf(["fast", "charts-and-tooling", "simulation"]),
  testsOf(["fence"]),
  testsOf(["installation"]),
];

function stagesFor(files: ReadonlySet<string>): Plan["stages"] {
  return AFTER_GATE.flatMap((parts) => {
    const own = parts.flatMap(filesOf).filter((file) => files.has(file));
    return own.length === 0 ? [] : [[testsOf(parts, own)]];
  });
}

/** Throws if the arguments are invalid. */
export function planOf(options: readonly string[]): Plan {
  const [first = "", ...others] = options;
  if (options.length === 0) return { hasStaticChecks: true, stages: [[testsOf(["fast"])]] };
  if (!options.some((option) => OWN_WORD.test(option))) {
    return { hasStaticChecks: false, stages: [[{ name: "tests", args: options, isRequested: true }]] };
  }
  const invalid = new Error(`unknown arguments: ${options.join(" ")}\n${USAGE}`);
  if (others.length > 0) throw invalid;
  if (first === "--gate") return { hasStaticChecks: true, stages: [GATE_STAGE], hasTools: true };
  if (first === "--full" || first === "--all") {
    const stages = [GATE_STAGE, ...AFTER_GATE.map((parts) => [testsOf(parts)])];
    return { hasStaticChecks: true, stages, hasFreshSeeds: true, hasTools: true };
  }
  const [, name, value = ""] = /^--(changed|part)=(.+)$/u.exec(first) ?? [];
  if (name === "changed") {
    return { hasStaticChecks: false, stages: stagesFor(testsFor(pathsChangedSince(value, ROOT))), hasTools: true };
  }
  if (!isPart(value)) throw invalid;
  return { hasStaticChecks: value === "fast", stages: [[{ ...testsOf([value]), isRequested: true }]], hasTools: true };
}
