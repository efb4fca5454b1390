/**
 * A short task that tenure-run starts under the named lock in its first argument. It reports its run to the journal, as
 * mutex-load.ts does, together with the sidecar's reason for not being the leader.
 */
import { createSocket } from "node:dgram";
import { setTimeout as delay } from "node:timers/promises";

const { POD: name, JOURNAL: journal, TENURE_TOKEN: token } = process.env;
const [lock, task] = process.argv.slice(2);
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;

const fromMs = nowMs();
// Longer than the pause between the calls of mutex-load.ts, so that a lock without effect shows as an overlap.
await delay(500);
const untilMs = nowMs();
const { standing } = await (await fetch("http://127.0.0.1:4040/cluster")).json();
const run = { name, lock, task, reason: standing.reason, token: Number(token), calledMs: fromMs, fromMs, untilMs };
const socket = createSocket("udp4");
socket.send(JSON.stringify(run), 9999, journal, () => socket.close());
