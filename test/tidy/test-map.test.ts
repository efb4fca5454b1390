/** Checks that test/README.md has a row for each folder of the tests and of the simulation, and for no other. */
import { expect, it } from "vitest";
import { type Finding, type Tree, readTree, treeOf } from "./support/tree.ts";

const MAP = "test/README.md";
const FOLDERS = [/^test\/([^/]+)\//u, /^test\/(simulation\/[^/]+)\//u];

export function findMapProblems(tree: Tree): readonly Finding[] {
  const folders = new Set([...tree.keys()].flatMap((path) => FOLDERS.flatMap((each) => each.exec(path)?.[1] ?? [])));
  // A row counts only if none of its cells is empty.
  const rows = new Set(tree.get(MAP)?.match(/(?<=^\| `)[^`]+(?=` \|(?: [^|\n]+ \|)+$)/gmu));
  return [
    ...[...folders].filter((folder) => !rows.has(folder)).map((folder) => `${MAP}:1: has no row for ${folder}`),
    ...[...rows].filter((row) => !folders.has(row)).map((row) => `${MAP}:1: lists ${row}, which does not exist`),
  ];
}

it("the map of the tests lists every folder", () => {
  expect(findMapProblems(readTree())).toEqual([]);
});

it("a missing, an incomplete and an outdated row of the map are reported", () => {
  const tree = treeOf({
    [MAP]: "| `simulation` | a | b |\n| `unit` | a | |\n| `removed` | a | b |\n",
    "test/parts.ts": "",
    "test/simulation/engine/ports/a.ts": "",
    "test/unit/core/a.ts": "",
  });
  expect(findMapProblems(tree)).toEqual([
    `${MAP}:1: has no row for simulation/engine`,
    `${MAP}:1: has no row for unit`,
    `${MAP}:1: lists removed, which does not exist`,
  ]);
});
