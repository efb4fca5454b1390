#!/nodejs/bin/node
/**
 * The four programs of examples/service, chosen by the name of this file. They know nothing of tenure but the due time,
 * and keep their data in the database of service-database.ts.
 */
import { readFileSync } from "node:fs";
import { createServer, request } from "node:http";
import { basename } from "node:path";
import { json } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";

const { DATABASE_URL: url, HOSTNAME: pod, TENURE_DUE: due } = process.env;
const { release, table } = JSON.parse(readFileSync("/app/release.json", "utf8"));
const { password } = new URL(url);
const STEP_MS = 250;

const query = (statement, fields = {}) =>
  new Promise((resolve, reject) => {
    request(`${url}/${statement}`, { method: "POST", agent: false }, (response) => resolve(json(response)))
      .on("error", reject)
      .end(JSON.stringify({ pod, release, ...fields }));
  });

function web() {
  const respond = async ({ url: path }, response) => {
    if (path === "/order") await query("order");
    response.end("ok");
  };
  const server = createServer((incoming, response) => void respond(incoming, response)).listen(8080);
  process.once("SIGTERM", () => server.close());
}

async function worker() {
  const stop = new AbortController();
  process.once("SIGTERM", () => stop.abort());
  createServer((_, response) => response.end())
    .listen(8080)
    .unref();

  try {
    while (!stop.signal.aborted) {
      const orders = await query("unmailed", { table });
      if (orders === null) throw new Error(`the table ${table} does not exist`);
      // The pause between the read and the write lets a second worker mail the same orders.
      await delay(STEP_MS);
      await query("mail", { orders: orders.map(({ text }) => JSON.parse(text).id) });
    }
  } catch (error) {
    await query("crash");
    throw error;
  }
}

/** Writes rows for as long as the test keeps this task busy. */
async function work(task) {
  // The pod of a CronJob has the minute of its due time in its name.
  const dueAt = due === undefined ? /-(\d{8})-/u.exec(pod)?.[1] * 60_000 : due * 1000;
  const id = await query("begin", { task, dueAt, password });
  while (await query("row", { id })) await delay(STEP_MS);
  await query("finish", { id });
}

await { web, worker, report: () => work("report"), migrate: () => work("migration") }[basename(process.argv[1])]();
