/**
 * A worker that runs one step after another, but only while its pod is the leader.
 *
 * STORE_URL is the address of the store that the worker writes to.
 */
// In your project: import { run } from "tenure-client";
import { run } from "../../clients/typescript/src/index.ts";

const { STORE_URL: store = "http://127.0.0.1:8080/", HOSTNAME: pod } = process.env;

/** The store rejects a token that is lower than the highest it has seen. */
async function write(body: string, token: number, signal: AbortSignal): Promise<void> {
  const response = await fetch(store, { method: "PUT", headers: { "Fencing-Token": String(token) }, body, signal });
  if (!response.ok) throw new Error(await response.text());
}

await run(async (hold) => {
  while (!(await hold.wait(100))) {
    const step = hold.step(({ token, signal }) => write(`${pod} was here`, token, signal));
    await step.catch((error: unknown) => console.error("step failed:", error));
  }
});
