import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";

const SCRIPT = `
  import { drainMicrotasks } from ${JSON.stringify(new URL("engine/microtasks.ts", import.meta.url).href)};
  for (let count = 0; count < 5; count += 1) gc();
  setImmediate(() => {
    void Promise.resolve().then(() => console.log("drained"));
    drainMicrotasks();
    console.log("returned");
  });`;

it("drains the microtasks after V8 has discarded all idle bytecode", () => {
  const flags = ["--expose-gc", "--stress-flush-code", "--input-type=module"];
  expect(execFileSync(process.execPath, [...flags, "--eval", SCRIPT], { encoding: "utf8" })).toBe(
    "drained\nreturned\n",
  );
});
