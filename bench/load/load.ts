/** Generates lock traffic through the TypeScript client. bench/load-program.ts describes its commands. */
import { createInterface } from "node:readline";
import { withLock } from "../../clients/typescript/src/index.ts";
import type { LoadCommand } from "../load-program.ts";

const servers = process.argv.slice(2);
let names = 0;

async function cycle(url: string, end: number): Promise<readonly number[]> {
  const latencies: number[] = [];
  for (let start = performance.now(); start < end; start = performance.now()) {
    names += 1;
    latencies.push(await withLock(`node-${process.pid}-${names}`, () => performance.now() - start, { url }));
  }
  return latencies;
}

for await (const line of createInterface({ input: process.stdin })) {
  const { callers, ms, first } = JSON.parse(line) as LoadCommand;
  const end = performance.now() + ms;
  const urls = Array.from({ length: callers }, (_, caller) => servers[(first + caller) % servers.length] ?? "");
  console.log(JSON.stringify((await Promise.all(urls.map((url) => cycle(url, end)))).flat()));
}
