/**
 * How long each route, command and scrape that only reads stalls the event loop of any sidecar. In one group, the job
 * records and the lock table are full, with the longest names: a follower holds every lock, and both other pods wait
 * for every lock. Another group has many members.
 */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { chromium } from "playwright-core";
import { MAX_JOB_RECORDS, MAX_LOCK_NAME_BYTES } from "../src/base/limits.ts";
import { MAX_OPERATIONS } from "../src/features/operator/service.ts";
import { BROWSER } from "../test/process/support/browser.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import { MAIN, type Sidecar } from "../test/support/sidecar.ts";
import { withGroup } from "./group.ts";
import { RawSession } from "./raw-session.ts";
import type { ProbeReport } from "./stall-probe.ts";
import { type Row, scalarRow } from "./statistics.ts";

type Read = (sidecar: Sidecar) => Promise<unknown>;
type Log = (text: string) => void;

const ENV = { NODE_OPTIONS: `--import=${import.meta.resolve("./stall-probe.ts")}` };
const PREFIX = "tenants/0123456789/";
const BATCH = 256;
/** Long listings take turns, so the last of 16 waits for all the others. */
const REQUEST_TIMEOUT_MS = 300_000;
const IDLE_MS = 5_000;
/** Long enough for one refresh of the longest list. */
const PAGE_MS = 90_000;
const MIB = 1_048_576;

/** The order of the requests differs from that of the names, as with generated IDs. */
function nameOf(kind: string, at: number): string {
  return `${kind}${(Math.imul(at + 1, 2_654_435_761) >>> 0).toString(16)}-`.padEnd(MAX_LOCK_NAME_BYTES, "x");
}

async function fetchFrom(port: number, path: string): Promise<void> {
  const request = get({ host: "127.0.0.1", port, path, agent: false, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
  const [response] = (await once(request, "response")) as [IncomingMessage];
  if (response.statusCode !== 200 && response.statusCode !== 503) throw new Error(`status ${response.statusCode}`);
  await once(response.resume(), path === "/watch" ? "data" : "end");
  request.destroy();
}

function route(path: string): Read {
  return ({ ports }) => fetchFrom(ports.api, path);
}

function opsRoute(path: string): Read {
  return ({ ports }) => fetchFrom(ports.ops, path);
}

/** A command runs in the sidecar's container, so its memory counts against the same limit. */
let commandPeakMib = 0;

function command(name: string): Read {
  const report = "data:text/javascript,process.on('exit', () => console.error(process.resourceUsage().maxRSS))";
  return async ({ ports }) => {
    const options = { env: { TENURE_HTTP_PORT: String(ports.api) }, maxBuffer: Infinity };
    const { stderr } = await promisify(execFile)(process.execPath, ["--import", report, MAIN, name], options);
    // Apart from the progress message, any other output is a warning that the list is incomplete.
    const peakKib = Number(stderr.replace("waiting for the list of locks\n", ""));
    if (Number.isNaN(peakKib)) throw new Error(stderr);
    commandPeakMib = Math.max(commandPeakMib, peakKib / 1_024);
  };
}

function inSequence(reads: readonly Read[]): Read {
  return async (sidecar) => {
    for (const read of reads) await read(sidecar);
  };
}

function concurrently(readOf: (at: number) => Read): Read {
  return (sidecar) => Promise.all(Array.from({ length: MAX_OPERATIONS }, (_, at) => readOf(at)(sidecar)));
}

const SMALL_ROUTES = ["/", "/leader", "/holder", "/watch", "/history", "/eligibility", "/priority"];
const READS: Readonly<Record<string, Read>> = {
  "the small routes and the probes": inSequence([
    ...[...SMALL_ROUTES, `/locks/${nameOf(PREFIX, 0)}/leader`, `/jobs?name=${nameOf("job-", 0)}`].map(route),
    ...["/healthz", "/readyz"].map(opsRoute),
  ]),
  "/cluster": route("/cluster"),
  "/metrics": opsRoute("/metrics"),
  "/jobs": route("/jobs"),
  "/locks": route("/locks"),
  "/cluster/locks": route("/cluster/locks"),
  "tenure status": command("status"),
  "tenure jobs": command("jobs"),
  "tenure locks": command("locks"),
  "16 of /metrics": concurrently(() => opsRoute("/metrics")),
  "16 of /jobs and /locks": concurrently((at) => route(at % 2 === 0 ? "/jobs" : "/locks")),
  "16 of /cluster/locks, all prefixes differ": concurrently((at) =>
    route(`/cluster/locks?prefix=${PREFIX.slice(0, at)}`),
  ),
};

class Meter {
  peakMib = 0;
  hasFailed = false;
  readonly #group: LocalGroup;
  readonly #log: Log;
  #serial = 0;

  constructor(group: LocalGroup, log: Log) {
    this.#log = log;
    this.#group = group;
  }

  /** Returns the longest stall in any sidecar, and the CPU time of all. */
  async measure(action: () => Promise<unknown>): Promise<Omit<ProbeReport, "event" | "serial"> & { tookMs: number }> {
    await this.#collect();
    const startMs = performance.now();
    // A sample can still be in progress when the group stops.
    const sampler = setInterval(() => void this.#sampleMemory().catch(() => undefined), 200);
    await action().finally(() => clearInterval(sampler));
    const tookMs = performance.now() - startMs;
    const reports = await this.#collect();
    return {
      tookMs,
      stallMs: Math.max(...reports.map(({ stallMs }) => stallMs)),
      stallCpuMs: Math.max(...reports.map(({ stallCpuMs }) => stallCpuMs)),
      cpuMs: reports.reduce((sum, { cpuMs }) => sum + cpuMs, 0),
    };
  }

  async row(label: string, action: () => Promise<unknown>): Promise<Row> {
    let failure = "";
    const fail = (error: unknown): void => void (failure = `; FAILED: ${String(error).slice(-160).trim()}`);
    const { stallMs, stallCpuMs, tookMs } = await this.measure(() => action().catch(fail));
    this.hasFailed ||= failure !== "";
    const stall = `${stallMs.toFixed(0)} ms (CPU ${stallCpuMs.toFixed(0)} ms)`;
    const result = `stall of ${stall}, in ${tookMs.toFixed(0)} ms${failure}`;
    this.#log(`${label}: ${result}`);
    return scalarRow(label, result, "100 ms");
  }

  async #collect(): Promise<readonly ProbeReport[]> {
    const serial = (this.#serial += 1);
    const collect = async (pod: Sidecar): Promise<ProbeReport> => {
      pod.child.kill("SIGUSR2");
      const line: unknown = await pod.logged((each) => each.event === "probe" && each["serial"] === serial);
      return line as ProbeReport;
    };
    return Promise.all(this.#group.members.map(collect));
  }

  async #sampleMemory(): Promise<void> {
    for (const pod of this.#group.members) this.peakMib = Math.max(this.peakMib, (await pod.residentBytes()) / MIB);
  }
}

/** Sends the requests in batches, each of which the group has served before the next. */
async function inBatches(group: LocalGroup, size: number, send: (at: number) => void, served: () => number) {
  for (let at = 0; at < size; at += 1) {
    send(at);
    if ((at + 1) % BATCH === 0 || at + 1 === size) await group.until("a batch", () => served() > at || null);
  }
}

async function fillJobs(group: LocalGroup, pod: Sidecar): Promise<void> {
  const session = await RawSession.open(pod, "scheduler");
  session.onEvent = (event) => {
    if (event.event === "granted") session.send({ op: "release", id: event.id, outcome: "succeeded" });
  };
  const call = (at: number): void => {
    const job = { run: `run${at}`, calledAt: Date.now(), dueAt: Date.now(), keepMs: 0 };
    session.send({ op: "acquire", id: at + 1, name: nameOf("job-", at), job });
  };
  await inBatches(group, MAX_JOB_RECORDS, call, () => session.count("granted")).finally(() => session.close());
}

/** Ends with the first failure, because later rows would measure the group's recovery. */
async function measureEach(title: string, meter: Meter, pods: Readonly<Record<string, Sidecar>>): Promise<Row[]> {
  const rows = [await meter.row(`${title}: no request`, () => delay(IDLE_MS))];
  for (const [name, read] of Object.entries(READS)) {
    for (const [role, pod] of Object.entries(pods)) {
      rows.push(await meter.row(`${title}: ${name}, ${role}`, () => read(pod)));
      if (meter.hasFailed) return rows;
    }
  }
  return rows;
}

/** Fills the job records. The first pod then holds every lock, and the others wait for every lock. */
async function fill(group: LocalGroup, pods: readonly Sidecar[], locks: number, log: Log): Promise<RawSession[]> {
  log(`recording ${MAX_JOB_RECORDS} jobs …`);
  await fillJobs(group, await group.untilFormed());

  const sessions: RawSession[] = [];
  for (const pod of pods) {
    log(`requesting ${locks} locks in ${pod.name} …`);
    // Each batch has its own process. A renewal visits all waiters of its session, which would hide shorter stalls.
    for (let first = 0; first < locks; first += BATCH) {
      const session = await RawSession.open(pod, `worker-${first}`);
      const request = (at: number): void =>
        session.send({ op: "acquire", id: at + 1, name: nameOf(PREFIX, first + at) });
      const served = (): number => session.count(pod === pods[0] ? "granted" : "waiting");
      sessions.push(session);
      await inBatches(group, Math.min(BATCH, locks - first), request, served);
    }
  }
  return sessions;
}

async function measureFull(group: LocalGroup, locks: number, log: Log): Promise<Row[]> {
  const leader = await group.untilFormed();
  const [follower = leader, other = leader] = group.othersThan(leader);
  const sessions = await fill(group, [follower, leader, other], locks, log);
  const meter = new Meter(group, log);
  const { token } = await leader.leader();
  const beforeMib = Math.max(...(await Promise.all(group.members.map((pod) => pod.residentBytes())))) / MIB;

  const rows = await measureEach("full", meter, { leader, follower });
  const lost = sessions.reduce((sum, session) => sum + session.count("lost"), 0);
  const isLeading = token !== null && (await leader.leader()).token === token;
  const memory = `${beforeMib.toFixed(0)} MiB, at most ${meter.peakMib.toFixed(0)} MiB while reading`;
  const verdict = `${lost}, ${isLeading ? "kept" : "lost"}`;
  log(`full: locks lost, and leadership: ${verdict}; resident memory of a sidecar: ${memory}`);
  return [
    ...rows,
    scalarRow("full: locks lost, and leadership", verdict, "0, kept"),
    scalarRow("full: resident memory of a sidecar", memory, "256 MiB"),
    scalarRow("full: peak resident memory of a command", `${commandPeakMib.toFixed(0)} MiB`, ""),
  ];
}

async function measureLarge(group: LocalGroup, log: Log): Promise<Row[]> {
  const leader = await group.untilFormed();
  const follower = group.othersThan(leader).at(-1) ?? leader;
  return measureEach(`${group.members.length} pods`, new Meter(group, log), { leader, follower });
}

export async function measureReads(locks: number, pods: number, log: Log): Promise<Row[]> {
  const rows = locks === 0 ? [] : await withGroup((group) => measureFull(group, locks, log), { env: ENV });
  if (pods === 0) return rows;
  log(`starting ${pods} pods …`);
  return [...rows, ...(await withGroup((group) => measureLarge(group, log), { size: pods, env: ENV }))];
}

/** No process waits here, because the cost of the waiters would hide that of the page. */
export async function measureStatusPage(locks: number, log: Log): Promise<Row[]> {
  const executablePath = BROWSER;
  if (executablePath === null) return [scalarRow("status page", "needs Chromium", "")];

  const measure = async (group: LocalGroup): Promise<Row[]> => {
    const leader = await group.untilFormed();
    await fill(group, group.othersThan(leader).slice(0, 1), locks, log);
    const meter = new Meter(group, log);
    const rowOf = async (state: string, durationMs: number): Promise<Row> => {
      const { cpuMs, tookMs } = await meter.measure(() => delay(durationMs));
      return scalarRow(
        `CPU of three sidecars, page ${state}`,
        `${((1_000 * cpuMs) / tookMs).toFixed(0)} millicores`,
        "",
      );
    };
    await delay(IDLE_MS);
    const closed = await rowOf("closed", PAGE_MS / 4);

    const browser = await chromium.launch({ executablePath, args: ["--no-sandbox", "--disable-gpu"] });
    try {
      const page = await browser.newPage({ reducedMotion: "reduce" });
      await page.goto(`http://127.0.0.1:${leader.ports.api}/`);
      await page.waitForSelector("#locks tr");
      return [closed, await rowOf("open", PAGE_MS)];
    } finally {
      await browser.close();
    }
  };
  return withGroup(measure, { env: ENV });
}
