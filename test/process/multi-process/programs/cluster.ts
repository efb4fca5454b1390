/** A node:cluster program with four workers, each equivalent to work.py. */
import cluster from "node:cluster";
import { openSync, writeSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { type Hold, run } from "../../../../clients/typescript/src/index.ts";

const PROCESSES = 4;
const { JOURNAL = "", STORE_PORT = "" } = process.env;

async function work(hold: Hold): Promise<void> {
  const journal = openSync(JOURNAL, "a");
  while (!hold.lost.aborted) {
    await hold
      .step(async ({ token, signal }) => {
        const note = async (): Promise<void> => {
          const now = process.hrtime.bigint();
          await delay(1); // after a pause, this lets the timer that aborts the signal fire
          if (!signal.aborted) writeSync(journal, `${token} ${process.pid} ${now}\n`);
        };
        await note();
        const headers = { "Fencing-Token": String(token) };
        const body = String(process.pid);
        await fetch(`http://127.0.0.1:${STORE_PORT}/`, { method: "PUT", headers, body, signal }).catch(() => null);
        await note();
      })
      .catch(() => null);
    await delay(20);
  }
}

if (cluster.isPrimary) {
  let isStopping = false;
  const start = (): void => void cluster.fork().once("exit", () => isStopping || start());
  for (let count = 0; count < PROCESSES; count += 1) start();
  process.once("SIGTERM", () => {
    isStopping = true;
    for (const worker of Object.values(cluster.workers ?? {})) worker?.process.kill("SIGTERM");
  });
} else {
  await run(work);
  process.exit();
}
