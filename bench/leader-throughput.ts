/**
 * Compares the CPU time of `GET /leader`, as the client libraries send it, with that of a bare node:http server that
 * runs with the same Node.js flags and returns a constant.
 *
 *     node bench/leader-throughput.ts [rounds]
 *
 * One client alternates between the servers, so that both run under the same machine load.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createConnection } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { FLAGS, MAIN } from "../test/support/sidecar.ts";
import { cpuMs, pidOf } from "./footprint.ts";
import { withGroup } from "./group.ts";
import { median, renderTable, type Row, scalarRow } from "./statistics.ts";

const CONNECTIONS = 16;
const ROUND_MS = 700;
const WARM_UP_MS = 2_000;
const US_PER_MS = 1_000;
const POLL = "/leader?client=worker-17-9f86d081884c7d65&stretch=true&continuous=true";
/** The index is stale, so the long poll returns at once. */
const LONG_POLL = `${POLL}&index=0&wait=100ms`;
const BARE = `require("http")
  .createServer((req, res) => res.end('{"isLeader":true}'))
  .listen(0, "127.0.0.1", function () { console.log(this.address().port); })`;

interface Server {
  readonly pid: number;
  readonly port: number;
}

/**
 * Measures the leader of a real group. Each round takes about 2 s.
 *
 * @param baseline The bundle of another version, whose leader takes turns too.
 */
export async function measureLeaderCost(rounds: number, baseline?: string): Promise<readonly Row[]> {
  const child = spawn(process.execPath, [...FLAGS, "-e", BARE], { stdio: ["ignore", "pipe", "inherit"] });
  try {
    const bare = { pid: pidOf(child), port: Number(await once(child.stdout, "data")) };
    return await withLeader(MAIN, (own) =>
      baseline === undefined
        ? compare([["", own]], bare, rounds)
        : withLeader(baseline, (other) =>
            compare(
              [
                ["", own],
                [" on the baseline", other],
              ],
              bare,
              rounds,
            ),
          ),
    );
  } finally {
    child.kill();
  }
}

function withLeader<T>(main: string, run: (leader: Server) => Promise<T>): Promise<T> {
  return withGroup(
    async (group) => {
      const holder = await group.holder();
      return run({ pid: pidOf(holder.child), port: holder.ports.api });
    },
    { main },
  );
}

/** Reports the median of the per-round ratios. */
async function compare(
  leaders: readonly (readonly [suffix: string, Server])[],
  bare: Server,
  rounds: number,
): Promise<readonly Row[]> {
  const cases = leaders.flatMap(([suffix, server]) => [
    { label: `GET /leader with a client ID${suffix}`, server, path: POLL, us: [] as number[] },
    { label: `the same as a long poll${suffix}`, server, path: LONG_POLL, us: [] as number[] },
  ]);
  const floor = { server: bare, path: POLL, us: [] as number[] };
  for (const { server, path } of [floor, ...cases]) await cpuUsPerRequest(server, path, WARM_UP_MS);
  for (let round = 0; round < rounds; round += 1) {
    for (const { server, path, us } of [floor, ...cases]) us.push(await cpuUsPerRequest(server, path, ROUND_MS));
  }
  return cases.map(({ label, us }) => {
    const ratio = median(us.map((each, round) => each / (floor.us[round] ?? Number.NaN))).toFixed(2);
    const value = `${ratio} x (${median(us).toFixed(0)} vs. ${median(floor.us).toFixed(0)} µs)`;
    return scalarRow(`CPU time of ${label}, vs. bare node:http`, value, "2 x", rounds);
  });
}

async function cpuUsPerRequest({ pid, port }: Server, path: string, durationMs: number): Promise<number> {
  const request = Buffer.from(`GET ${path} HTTP/1.1\r\nHost: 127.0.0.1:${port}\r\n\r\n`);
  const sockets = Array.from({ length: CONNECTIONS }, () =>
    createConnection({ port, host: "127.0.0.1", noDelay: true }),
  );
  await Promise.all(sockets.map((socket) => once(socket, "connect")));
  let grants = 0;
  const beforeMs = cpuMs(pid);
  for (const socket of sockets) {
    // Responses are small, so each arrives in one chunk. Any other response counts as cost but not as a grant.
    socket.on("data", (bytes: Buffer) => {
      if (bytes.includes('"isLeader":true')) grants += 1;
      socket.write(request);
    });
    socket.write(request);
  }
  await delay(durationMs);
  const usedUs = (cpuMs(pid) - beforeMs) * US_PER_MS;
  for (const socket of sockets) socket.destroy();
  return usedUs / grants;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  console.log(renderTable(await measureLeaderCost(Number(process.argv[2] ?? 11))));
}
