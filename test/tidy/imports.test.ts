/**
 * Enforces the layers in ARCHITECTURE.md. This needs resolved paths, whereas oxlint can restrict only the text of a
 * specifier. The rules for packages and import cycles are in .oxlintrc.json.
 */
import { describe, expect, it } from "vitest";
import { importsOf, reachableFrom, resolveFrom } from "./support/imports.ts";
import { type Finding, type Tree, at, CODE, filesOf, readTree, treeOf } from "./support/tree.ts";

const ADAPTERS = ["storage", "group-lease-store", "transport", "discovery", "clock", "cgroup", "api", "ops"];

/** The modules of each layer, from the bottom up. Modules in the same layer must not import each other. */
const LAYERS: readonly (readonly string[])[] = [
  ["base"],
  ["core/lease", "core/job-records"],
  ["core/raft"],
  ["core/succession"],
  ["ports"],
  ["adapters/net", "adapters/schemas"],
  ["adapters/kubernetes"],
  ["node", ...ADAPTERS.map((name) => `adapters/${name}`)],
  ["config"],
  ["feature.ts"],
  ["features/jobs", "features/programs"],
  ["features/locks", "features/rollouts"],
  ["features/operator"],
  ["features/index.ts"],
  ["cli"],
  ["cli/inject", "cli/page"],
  ["entry.ts"],
  ["sidecar.ts", "commands.ts"],
  ["main.ts", "make-certificates.ts"],
].map((modules) => modules.map((name) => `src/${name}`));

/** The files and directories of src/node, from the bottom up, under the same rules. */
const NODE_LAYERS: readonly (readonly string[])[] = [
  ["write-queue.ts", "held-messages.ts", "connection-pacer.ts", "unsent-messages.ts"],
  [
    "options.ts",
    "phase.ts",
    "pod-name.ts",
    "event.ts",
    "timers",
    "runner.ts",
    "peers.ts",
    "request-tracker.ts",
    "failure-streak.ts",
    "holder-watch.ts",
    "leaderless-time.ts",
  ],
  ["client-sessions.ts"],
  ["application-activity.ts"],
  ["cluster-view.ts", "snapshot-transfer.ts"],
  ["group-lease"],
  ["membership", "predecessor.ts"],
  ["pod-state.ts"],
  ["default-lock"],
  ["tenure-reporter.ts"],
  ["group-lease-state.ts"],
  ["replica.ts"],
  ["replica-manager.ts"],
  ["parts.ts"],
  ["shutdown"],
  ["witness.ts"],
  ["joining", "early-release.ts"],
  ["leader-wait.ts", "peer-router.ts"],
  ["node.ts"],
  ["services"],
];

const PRIVATE_FILES = /^src\/features\/locks\/pod\/(?:driver|requests|notifications|keep-time)\.ts$/u;
/** The pure part of a feature, which imports only itself and the layers below the ports. */
const PURE = /^src\/features\/(?:locks\/protocol|rollouts\/rules)\//u;

/** Each pair is a directory and another one that it must not import. Tests share their helpers in test/support. */
const FORBIDDEN: readonly (readonly [importer: string, imported: string])[] = [
  ["scripts/release/", "test/"],
  ["test/chart/", "test/unit/"],
  ["test/unit/", "test/chart/"],
  ["test/support/", "test/chart/"],
  ["test/support/", "test/unit/"],
];

const moduleOf = (path: string): string =>
  /^src\/(?:(?:core|adapters|features)\/[^/]+|cli\/(?:inject|page)(?=\/)|[^/]+)/u.exec(path)?.[0] ?? path;
const layerOf = (path: string): number => LAYERS.findIndex((modules) => modules.includes(moduleOf(path)));
const isInNode = (path: string): boolean => moduleOf(path) === "src/node";
const nodePartOf = (path: string): string => path.split("/")[2] ?? "";
const nodeLayerOf = (path: string): number => NODE_LAYERS.findIndex((parts) => parts.includes(nodePartOf(path)));

/** The sidecar is the election with its adapters. Type imports and indirect imports count too. */
export function featuresInElection(tree: Tree): readonly string[] {
  return [...reachableFrom(tree, "src/sidecar.ts")].filter((path) => path.startsWith("src/features/"));
}

function problemWithinNode(path: string, target: string): string | null {
  if (nodePartOf(target) === nodePartOf(path)) return null;
  if (nodeLayerOf(target) < nodeLayerOf(path)) return null;
  return `is in ${nodeLayerOf(target) === nodeLayerOf(path) ? "the same" : "a higher"} layer of src/node`;
}

function problemWithImport(tree: Tree, path: string, target: string): string | null {
  if (!tree.has(target)) return "does not exist";
  const forbidden = FORBIDDEN.find(([importer, imported]) => path.startsWith(importer) && target.startsWith(imported));
  if (forbidden !== undefined) return `is off limits to ${forbidden[0]}`;
  if (isInNode(path) && isInNode(target)) return problemWithinNode(path, target);
  if (PRIVATE_FILES.test(target) && /^src\/(?!features\/locks\/pod\/)/u.test(path)) return "is private to LocalLocks";
  if (PURE.test(path) && !PURE.test(target) && !/^src\/(?:base|core)\//u.test(target)) return "is not pure";
  if (!path.startsWith("src/") || moduleOf(target) === moduleOf(path)) return null;
  if (layerOf(target) < 0) return "is outside the layers of src";
  if (layerOf(target) > layerOf(path)) return "is in a higher layer";
  return layerOf(target) === layerOf(path) ? "is another module in the same layer" : null;
}

export function findImportProblems(tree: Tree): readonly Finding[] {
  const findings: Finding[] = [];
  for (const [path, text] of filesOf(tree, CODE)) {
    if (path.startsWith("src/") && layerOf(path) < 0) findings.push(`${path}:1: ${moduleOf(path)} has no layer`);
    if (isInNode(path) && nodeLayerOf(path) < 0)
      findings.push(`${path}:1: ${nodePartOf(path)} has no layer in src/node`);
    for (const { specifier, offset } of importsOf(text)) {
      if (specifier?.startsWith(".") !== true) continue;
      const target = resolveFrom(path, specifier);
      const problem = problemWithImport(tree, path, target);
      if (problem !== null) findings.push(`${at(path, text, offset)}: imports ${target}, which ${problem}`);
    }
  }
  return findings;
}

describe("imports", () => {
  it("point only to lower layers", () => {
    expect(findImportProblems(readTree())).toEqual([]);
  });

  it("do not lead from the election to a feature", () => {
    expect(featuresInElection(readTree())).toEqual([]);
    const example = treeOf({
      "src/sidecar.ts": 'import "./cli/a.ts";',
      "src/cli/a.ts": 'import type { B } from "../features/jobs/b.ts";',
      "src/features/jobs/b.ts": "",
    });
    expect(featuresInElection(example)).toEqual(["src/features/jobs/b.ts"]);
  });

  it.each([
    ["from a higher layer", "src/core/raft/a.ts", 'import type { B } from "../../ports/b.ts";', "higher layer"],
    ["between adapters", "src/adapters/storage/a.ts", 'import { b } from "../transport/b.ts";', "same layer"],
    ["of the node by an adapter", "src/adapters/api/a.ts", 'import { b } from "../../node/node.ts";', "same layer"],
    ["of test code", "src/config/a.ts", 'import { b } from "../../test/b.ts";', "outside the layers"],
    ["of test code by a release script", "scripts/release/a.ts", 'import "../../test/b.ts";', "off limits"],
    ["of a unit test's helper by a chart test", "test/chart/a.ts", 'import "../unit/b.ts";', "off limits"],
    ["of a chart test's helper by a unit test", "test/unit/a.ts", 'import "../chart/b.ts";', "off limits"],
    ["of a missing file", "src/node/peers.ts", 'import { b } from "./b";', "does not exist"],
    ["in a module without a layer", "src/util/a.ts", "", "has no layer"],
    ["from a higher part of the node", "src/node/membership/a.ts", 'import "../node.ts";', "higher layer of src/node"],
    ["between independent parts of the node", "src/node/peers.ts", 'import "./phase.ts";', "same layer of src/node"],
    ["past LocalLocks", "src/features/locks/a.ts", 'import "./pod/requests.ts";', "private to LocalLocks"],
    ["of a feature by the node", "src/node/peers.ts", 'import "../features/jobs/b.ts";', "higher layer"],
    [
      "of a port by a feature's pure part",
      "src/features/locks/protocol/a.ts",
      'import "../../../ports/b.ts";',
      "not pure",
    ],
    ["in a part of the node without a layer", "src/node/util.ts", "", "has no layer in src/node"],
  ])("%s are rejected", (_, path, text, expected) => {
    const others = { "src/ports/b.ts": "", "src/adapters/transport/b.ts": "", "src/node/node.ts": "", "test/b.ts": "" };
    expect(
      findImportProblems(
        treeOf({
          ...others,
          "src/node/phase.ts": "",
          "test/chart/b.ts": "",
          "test/unit/b.ts": "",
          "src/features/locks/pod/requests.ts": "",
          "src/features/jobs/b.ts": "",
          [path]: text,
        }),
      ),
    ).toEqual([expect.stringContaining(expected)]);
  });

  it("from a lower layer, within a module or outside src are allowed", () => {
    const tree = treeOf({
      "src/base/a.ts": "",
      "src/core/raft/b.ts": 'import { a } from "../../base/a.ts";',
      "src/core/raft/c.ts": 'import { b } from "./b.ts";',
      "src/node/node.ts": "",
      "src/node/services/e.ts": 'import "../node.ts";',
      "src/main.ts": 'import { c } from "./core/raft/c.ts";',
      "scripts/d.ts": 'import "../src/main.ts";',
    });
    expect(findImportProblems(tree)).toEqual([]);
  });
});
