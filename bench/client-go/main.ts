/**
 * Applies the same faults to tenure and to client-go's leader election, one row at a time, and prints a Markdown table.
 * The arguments select rows by name; the default is all rows. `--runs N` sets how often each row runs. run.sh prepares
 * the cluster.
 */
import { parseArgs } from "node:util";
import { median } from "../statistics.ts";
import { run } from "./cluster.ts";
import { NAMESPACE } from "./election.ts";
import type { Cell, Cells, Lines, Rows } from "./measure.ts";
import { OUTAGE_ROWS } from "./outage-rows.ts";
import { POD_ROWS } from "./pod-rows.ts";

const ROWS: Rows = { ...POD_ROWS, ...OUTAGE_ROWS };
/** The README quotes these rows, so they run five times by default. */
const QUOTED = new Set(["idle", "kill-leader", "stall", "replace-all", "api-outage", "vanished-node"]);

function print(label: string, runLabel: string, cells: Cells): void {
  console.log(`| ${[label, runLabel, ...cells.map((cell) => cell?.text ?? "-")].join(" | ")} |`);
}

/** The median, followed by the range. */
function summaryOf(runs: readonly Cells[], column: number): Cell | null {
  const cells = runs.flatMap((each) => each[column] ?? []).toSorted((a, b) => a.value - b.value);
  const value = median(cells.map((cell) => cell.value));
  const middle = cells.find((cell) => cell.value === value);
  return middle ? { value, text: `${middle.text} (${cells[0]?.text} to ${cells.at(-1)?.text})` } : null;
}

async function repeat(name: string, measureRow: Rows[string], runs: number): Promise<void> {
  const results: Lines[] = [];
  for (let index = 1; index <= runs; index += 1) {
    const lines = await measureRow();
    for (const [suffix, cells] of Object.entries(lines)) print(name + suffix, String(index), cells);
    results.push(lines);
  }
  if (runs === 1) return;
  for (const [suffix, cells] of Object.entries(results[0] ?? {})) {
    const all = results.map((lines) => lines[suffix] ?? []);
    const medians = cells.map((_, column) => summaryOf(all, column));
    print(name + suffix, "median", medians);
  }
}

const { values, positionals } = parseArgs({ options: { runs: { type: "string" } }, allowPositionals: true });
const names = Object.keys(ROWS);
const unknown = positionals.filter((name) => !names.includes(name));
if (unknown.length > 0) throw new Error(`unknown rows: ${unknown.join(", ")}; expected any of ${names.join(", ")}`);
if (!/^[1-9]\d*$/u.test(values.runs ?? "1")) throw new Error(`invalid --runs ${values.runs}: expected 1 or more`);

await run("kubectl", ["create", "namespace", NAMESPACE]);
console.log("| Row | Run | tenure-run, 5 s | tenure | tenure, spot preset | client-go, default | client-go, tuned |");
console.log("| --- | --- | --- | --- | --- | --- | --- |");
for (const [name, measureRow] of Object.entries(ROWS)) {
  if (positionals.length > 0 && !positionals.includes(name)) continue;
  await repeat(name, measureRow, Number(values.runs ?? (QUOTED.has(name) ? 5 : 1)));
}
