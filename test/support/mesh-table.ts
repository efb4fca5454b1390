/** Reads the table of service meshes in docs/install/certificates.md, for tests that follow it. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";

const PAGE = join(import.meta.dirname, "..", "..", "docs", "install", "certificates.md");

export interface MeshRow {
  /** Each is an argument for Helm's `--set`. */
  readonly values: readonly string[];
  readonly annotations: Readonly<Record<string, string>>;
}

export function meshRow(mesh: string, ports = "7400,9464"): MeshRow {
  const lines = readFileSync(PAGE, "utf8").split("\n");
  const row = lines.find((line) => line.startsWith(`| ${mesh} |`));
  if (row === undefined) throw new Error(`the table of service meshes has no row for ${mesh}`);
  const cells = row.split("|").map((cell) => cell.match(/(?<=`)[a-z][^`]+(?=`)/gu) ?? []);
  const annotations = parse(cells[3]?.join("\n").replace("PORTS", ports) ?? "") as MeshRow["annotations"];
  return { values: cells[2] ?? [], annotations };
}
