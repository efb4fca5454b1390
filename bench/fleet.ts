/**
 * Measures a large Deployment with TENURE_MAX_MEMBERS in simulated time, so the results do not depend on the machine.
 *
 *     node bench/fleet.ts [--pods 1000] [--runs 3] [--only TEXT] [--last-release]
 */
import { parseArgs } from "node:util";
import { EVENTS, type Measures } from "../test/simulation/fleet/events.ts";
import { LAST_RELEASE } from "../test/simulation/upgrade/releases.ts";

const MAX_MEMBERS = 16;

const { values } = parseArgs({
  options: {
    pods: { type: "string", default: "1000" },
    runs: { type: "string", default: "3" },
    only: { type: "string", default: "" },
    "last-release": { type: "boolean", default: false },
  },
});
const [pods, runs] = [Number(values.pods), Number(values.runs)];
const template = { maxMembers: MAX_MEMBERS, ...(values["last-release"] && { release: LAST_RELEASE }) };
const events = Object.entries(EVENTS).filter(([title]) => title.includes(values.only));
if (events.length === 0) throw new Error(`--only must be part of one of these: ${Object.keys(EVENTS).join("; ")}`);

console.log(`| Event, with ${pods} pods | Measure | Least of ${runs} runs | Most |\n| --- | --- | --- | --- |`);
for (const [title, play] of events) {
  const results: Measures[] = [];
  for (let seed = 1; seed <= runs; seed += 1) results.push(await play({ seed, pods, template }));
  for (const measure of Object.keys(results[0] ?? {})) {
    const samples = results.map((result) => Number(result[measure]?.toFixed(1)));
    console.log(`| ${title} | ${measure} | ${Math.min(...samples)} | ${Math.max(...samples)} |`);
  }
}
