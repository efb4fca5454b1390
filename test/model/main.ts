/** `npm run verify -- model` checks the models with Spin and prints a table. `--help` lists the options. */
import { readOptions } from "../support/options.ts";
import type { Case } from "./case.ts";
import { GROUPS } from "./cases.ts";
import { check, missingTool } from "./spin.ts";

const { values } = readOptions({
  name: "model",
  about: `
Checks the Promela models of the protocol with Spin, over every interleaving within small bounds. Each broken variant of
a rule must be refuted. Requires Spin and a C compiler: apt-get install spin build-essential.
`,
  options: {
    only: { type: "string", takes: "TEXT", default: "", about: "run only the cases with this text in their names" },
    long: { type: "boolean", default: false, about: "include the cases that take minutes" },
    steps: { type: "boolean", default: false, about: "print each counterexample" },
  },
  exit: "0 if every verdict is as expected, otherwise 1",
});

function isSelected(modelCase: Case): boolean {
  return values.only === "" ? values.long || modelCase.long !== true : modelCase.name.includes(values.only);
}

async function runOne(modelCase: Case): Promise<boolean> {
  const cell = modelCase.name.padEnd(52);
  try {
    const { verdict, states, seconds, steps } = await check(modelCase);
    const right = verdict === modelCase.expected;
    const length = steps.length > 0 ? `${steps.length} lines` : "";
    const numbers = states.toLocaleString("en").padStart(12) + seconds.toFixed(1).padStart(8) + length.padStart(10);
    console.log(`  ${cell}${verdict.padEnd(9)}${numbers}${right ? "" : `   EXPECTED: ${modelCase.expected}`}`);
    if (values.steps || (verdict === "refuted" && !right)) for (const step of steps) console.log(`      ${step}`);
    return right;
  } catch (error) {
    console.log(`  ${cell}FAILED: ${error instanceof Error ? error.message : String(error)}`);
    return false;
  }
}

const missing = missingTool();
if (missing !== null) {
  console.error(`${missing}: apt-get install spin build-essential`);
  process.exitCode = 1;
} else {
  let wrong = 0;
  for (const { title, cases } of GROUPS) {
    const chosen = cases.filter(isSelected);
    if (chosen.length > 0) console.log(`\n${title.padEnd(54)}verdict        states seconds       run`);
    for (const modelCase of chosen) if (!(await runOne(modelCase))) wrong += 1;
  }
  console.log(wrong === 0 ? "\nall as expected" : `\n${wrong} not as expected`);
  process.exitCode = wrong === 0 ? 0 : 1;
}
