/** Selects the tests outside the gate that concern a change. */
import { execFileSync } from "node:child_process";
import { dirname, matchesGlob } from "node:path";
import { filesOf, GATE, isPart, PART_OF, testFiles } from "../../test/parts.ts";

/** A pattern for changed paths, followed by parts or by patterns for test files as in test/parts.ts. */
const AREAS: readonly (readonly [paths: string, ...tests: string[]])[] = [
  ["{src,test/support}/**", "process/{group,drain,restart,membership}"],
  ["src/{base,core,node,ports,features}/**", "simulation"],
  ["src/{features/locks,adapters/transport}/**", "process/{capacity,limits,bad-peers,unauthenticated}"],
  ["src/features/{jobs,programs,rollouts}/**", "process/{jobs,rollouts}"],
  ["src/{{adapters,config,compat}/**,*.ts}", "sockets", "process/{tls,disk,metrics,configuration,released}"],
  [
    "{src/cli,clients/kubectl}/**",
    "process/{commands,kubectl,pages/status}",
    "chart/{inject-values,api-server-adoption}",
  ],
  ["clients/{go,java,python,typescript,scenarios}/**", "clients/{scenarios,real-sidecars,released,released/*}"],
  ["clients/go/**", "clients/{go,pauses/*}", "process/{tenure-run*,relay,rollouts,controller}"],
  ["clients/java/**", "clients/{java*,pauses/*}"],
  ["clients/python/**", "clients/{python*,python-runtimes/*,pauses/*}"],
  ["clients/typescript/**", "clients/{typescript*,node-cron,older-node,pauses/*}"],
  ["{sql/**,clients/**/*[fF]ence*}", "bank/*", "process/fencing-recipes"],
  ["{{charts,manifests,clients/helm}/**,Dockerfile}", "chart/*", "process/chart", "cluster", "nodes"],
  ["{examples,docs/getting-started}/**", "process/{examples,routes/*,quick-start,schedulers,compose}"],
  ["examples/**", "process/{once-per-schedule,orders,shared-queue,redis-example}"],
  ["{demo,playground}/**", "process/{demo*,pages/*}", "unit/playground/*"],
  ["{{scripts,.github}/**,package*.json}", "release/*", "process/{package,bundle}", "tidy/*"],
];

/** Includes uncommitted and untracked files, and both names of a renamed one. */
export function pathsChangedSince(commit: string, cwd: string): readonly string[] {
  const list = (...args: readonly string[]): readonly string[] =>
    execFileSync("git", args, { cwd, encoding: "utf8", stdio: "pipe" }).split("\0").filter(Boolean);
  return [
    ...list("diff", "--name-only", "--no-renames", "-z", "--end-of-options", commit, "--"),
    ...list("ls-files", "--others", "--exclude-standard", "-z"),
  ];
}

/** A changed test selects itself. Any other file in `test` selects the tests of the closest directory that has some. */
function testsBeside(path: string): readonly string[] {
  if (PART_OF.has(path)) return [path];
  if (!path.startsWith("test/") || path.endsWith(".test.ts")) return [];
  for (let directory = dirname(path); directory !== "test"; directory = dirname(directory)) {
    const tests = [...PART_OF.keys()].filter((file) => dirname(file) === directory);
    if (tests.length > 0) return tests;
  }
  return [];
}

export function testsFor(paths: readonly string[]): ReadonlySet<string> {
  const ofAreas = AREAS.filter(([pattern]) => paths.some((path) => matchesGlob(path, pattern)))
    .flatMap(([, ...tests]) => tests)
    .flatMap((tests) => (isPart(tests) ? filesOf(tests) : testFiles([tests])));
  const gate = new Set(GATE.flatMap(filesOf));
  return new Set([...ofAreas, ...paths.flatMap(testsBeside)].filter((file) => !gate.has(file)));
}
