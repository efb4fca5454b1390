/**
 * Sends continuous traffic to the Service of examples/kubernetes/node-red.yaml, without retries, and logs each outcome.
 *
 * Each writer sends one request at a time, on a new connection. The writers all wait while the relay holds their
 * connections, so a further loop keeps opening connections during a handover.
 */
import { request } from "node:http";
import { connect } from "node:net";
import { setTimeout as delay } from "node:timers/promises";

const [host, writers, port = 80] = process.argv.slice(2);
const INTERVAL_MS = 100;
const CONNECT_TIMEOUT_MS = 20_000;

const log = (outcome) => console.log(JSON.stringify({ ...outcome, atMs: Date.now() }));

/** Resolves with a connection, or with null after it has logged the failure. */
const open = () =>
  new Promise((resolve) => {
    const socket = connect({ host, port, timeout: CONNECT_TIMEOUT_MS });
    const refuse = (error) => {
      log({ kind: "refused", cause: error.message });
      resolve(null);
    };
    socket.once("error", refuse).once("timeout", () => socket.destroy(new Error("timeout")));
    socket.once("connect", () => resolve(socket.setTimeout(0).off("error", refuse)));
  });

const post = (socket, id) =>
  new Promise((resolve, reject) => {
    const options = { method: "POST", path: `/items/${id}`, createConnection: () => socket };
    request(options, (response) => {
      if (response.statusCode === 200) resolve(response.toArray());
      else reject(new Error(`status ${response.resume().statusCode}`));
    })
      .on("error", reject)
      .end();
  });

async function write(writer) {
  for (let count = 0; ; count++) {
    const id = `${writer}_${count}`;
    const socket = await open();
    try {
      if (socket !== null) log({ kind: "acknowledged", id, token: Number((await post(socket, id)).join("")) });
    } catch (error) {
      log({ kind: "interrupted", id, cause: error.message });
    }
    await delay(INTERVAL_MS);
  }
}

for (let writer = 0; writer < Number(writers); writer++) void write(writer);
setInterval(() => void open().then((socket) => socket?.destroy()), INTERVAL_MS);
