/**
 * Polls a Service over a new connection each time, and logs each change in the response (null for a failure). A hanging
 * request blocks the following ones, as it would for a real client.
 */
import { Agent, get } from "node:http";
import { setTimeout as delay } from "node:timers/promises";

const [url, intervalMs = 50] = process.argv.slice(2);
const TIMEOUT_MS = 30_000;

const poll = () =>
  new Promise((resolve) => {
    const onResponse = async (response) => {
      const text = (await response.toArray()).join("");
      resolve(response.statusCode === 200 ? text.trim() : null);
    };
    const options = { agent: new Agent(), timeout: TIMEOUT_MS };
    const request = get(url, options, (response) => void onResponse(response));
    request.on("timeout", () => request.destroy()).on("error", () => resolve(null));
  });

let last;
for (;;) {
  const body = await poll();
  if (body !== last) console.log(JSON.stringify({ atMs: Date.now(), body }));
  last = body;
  await delay(Number(intervalMs));
}
