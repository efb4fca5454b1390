/** Runs the demo's worker as a real process against a fake sidecar. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, it, onTestFinished } from "vitest";
import { type Entry, TenureHistory, type Stop } from "../../demo/history.ts";
import { findViolations } from "../../demo/check.ts";
import { Ledger } from "../../demo/ledger.ts";
import { machineMs } from "../../demo/machine-clock.ts";
import type { WorkerReport } from "../../demo/worker-protocol.ts";
import { WorkerProcess } from "../../demo/worker-process.ts";
import { checkSafetyAtEnd } from "../support/safety.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety, expectNoViolation } from "../support/violation.ts";

type Mode = "leader" | "follower" | "draining" | "unresponsive";

/** Long enough that scheduling delays on a busy machine are small in comparison. */
const LEASE_MS = 2_000;

/** A sidecar whose responses the test controls, and which records resignations. */
class FakeSidecar {
  mode: Mode = "leader";
  token = 10;
  remainingMs = LEASE_MS;
  port = 0;
  readonly resignations: { readonly atMs: number; readonly body: unknown }[] = [];
  readonly pending: ServerResponse[] = [];

  async start(): Promise<void> {
    const server = createServer((req, res) => {
      let text = "";
      req.setEncoding("utf8").on("data", (part: string) => (text += part));
      req.once("end", () => this.#onRequest(req.method ?? "", text, res));
    });
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    onTestFinished(() => {
      server.closeAllConnections();
      server.close();
    });
    const address = server.address();
    this.port = typeof address === "object" && address !== null ? address.port : 0;
  }

  /** Responds to the pending requests, as a real sidecar does after SIGCONT. */
  resume(mode: Mode): void {
    this.mode = mode;
    for (const res of this.pending.splice(0)) this.#respond(res);
  }

  #onRequest(method: string, text: string, res: ServerResponse): void {
    if (method === "POST") {
      this.resignations.push({ atMs: machineMs(), body: JSON.parse(text) });
      res.end("{}");
    } else if (this.mode === "unresponsive") this.pending.push(res);
    else this.#respond(res);
  }

  #respond(res: ServerResponse): void {
    const isLeader = this.mode === "leader";
    const reason = isLeader ? "holder" : this.mode;
    const [token, remainingMs] = isLeader ? [this.token, this.remainingMs] : [null, 0];
    const body = { isLeader, token, remainingMs, reason };
    res.writeHead(isLeader ? 200 : 503).end(JSON.stringify(body));
  }
}

interface Fixture {
  readonly sidecar: FakeSidecar;
  readonly worker: WorkerProcess;
  readonly entries: Entry[];
  readonly reports: WorkerReport[];
  readonly stops: Stop[];
  readonly ledger: Ledger;
  /** Waits until the condition is true. */
  readonly until: (condition: () => boolean) => Promise<void>;
  readonly stopped: () => Promise<Extract<WorkerReport, { report: "stopped" }>>;
}

/** @param fakeLedgerUrl Replaces the URL of the real ledger. */
async function start(fakeLedgerUrl: string | null = null): Promise<Fixture> {
  const directory = await createTemporaryDirectory();
  const [entries, reports, stops]: [Entry[], WorkerReport[], Stop[]] = [[], [], []];
  const sidecar = new FakeSidecar();
  await sidecar.start();
  const ledger = await Ledger.open(join(directory.path, "ledger"), {
    written: (entry) => entries.push(entry),
    stopped: (stop) => stops.push(stop),
  });
  const worker = new WorkerProcess({
    name: "app-0",
    apiPort: sidecar.port,
    ledgerUrl: fakeLedgerUrl ?? ledger.url,
    reported: (report) => reports.push(report),
    ended: () => undefined,
  });
  onTestFinished(async () => {
    await worker.stop();
    await ledger.close();
    await directory.remove();
  });
  const until = (condition: () => boolean): Promise<void> =>
    waitFor(() => expect(condition(), JSON.stringify({ reports, stderr: worker.stderr })).toBe(true));
  const find = (): WorkerReport | undefined => reports.find(({ report }) => report === "stopped");
  const stopped = async (): Promise<Extract<WorkerReport, { report: "stopped" }>> => {
    await until(() => find() !== undefined);
    const report = find();
    if (report?.report !== "stopped") throw new Error("expected a stop report");
    return report;
  };
  await until(() => (fakeLedgerUrl === null ? entries.length >= 5 : reports.length > 0));
  return { sidecar, worker, entries, reports, stops, ledger, until, stopped };
}

describe("demo worker", () => {
  it("stops at its deadline when its sidecar is unresponsive", async () => {
    const { sidecar, entries, stopped } = await start();
    sidecar.mode = "unresponsive";
    const unresponsiveFromMs = machineMs();
    // Every response was sent before this instant, so no deadline is more than one lease away.
    checkSafetyAtEnd(() =>
      entries
        .filter(({ decidedAtMs }) => decidedAtMs >= unresponsiveFromMs + LEASE_MS)
        .map((entry) => `a write was started after the deadline: ${JSON.stringify(entry)}`),
    );
    expect(await stopped()).toMatchObject({ reason: "deadline", token: 10 });
    expect(entries.at(-1)?.decidedAtMs).toBeGreaterThan(unresponsiveFromMs + LEASE_MS / 2);
    const count = entries.length;
    sidecar.resume("follower");
    await delay(100);
    expect(entries).toHaveLength(count);
  });

  it("keeps its deadline when a later response is slow", async () => {
    const { sidecar, entries, reports, until } = await start();
    sidecar.mode = "unresponsive";
    await delay(LEASE_MS / 2);
    // The pending request is half a lease old, so the deadline computed from its response is already in the past.
    sidecar.remainingMs = LEASE_MS / 4;
    sidecar.resume("leader");
    const count = entries.length;
    await until(() => entries.length >= count + 2);
    expect(reports.filter(({ report }) => report === "stopped")).toEqual([]);
  });

  it("stops immediately when its sidecar is no longer the leader", async () => {
    const { sidecar, entries, stopped } = await start();
    sidecar.mode = "follower";
    const demotedAtMs = machineMs();
    expect(await stopped()).toMatchObject({ reason: "notLeader" });
    expect(entries.at(-1)?.decidedAtMs).toBeLessThan(demotedAtMs + LEASE_MS / 2);
  });

  it("finishes writing and confirms exactly once when its sidecar drains", async () => {
    const { sidecar, entries, stops, reports, until, stopped } = await start();
    sidecar.mode = "draining";
    expect(await stopped()).toMatchObject({ reason: "draining" });
    await until(() => reports.some(({ report }) => report === "handedOver"));
    const [resignation] = sidecar.resignations;
    assertSafety(() => expect(entries.at(-1)?.atMs).toBeLessThan(resignation?.atMs ?? Infinity));
    expect(entries.at(-1)?.atMs).toBeLessThan(stops[0]?.atMs ?? 0);
    expect(stops[0]?.atMs).toBeLessThan(resignation?.atMs ?? 0);
    await delay(100);
    expect(sidecar.resignations).toHaveLength(1);
  });

  it("waits for the write in flight before it resigns", async () => {
    const writes: ServerResponse[] = [];
    const stops: number[] = [];
    const ledger = createServer((req, res) => {
      req.resume();
      if (req.url === "/entries") writes.push(res);
      else {
        stops.push(machineMs());
        res.end("{}");
      }
    });
    ledger.listen(0, "127.0.0.1");
    await once(ledger, "listening");
    onTestFinished(() => void ledger.close());
    const address = ledger.address();
    const { sidecar, worker, until, stopped } = await start(
      `http://127.0.0.1:${typeof address === "object" && address !== null ? address.port : 0}`,
    );
    await until(() => writes.length === 1);
    worker.command({ command: "resign", to: null });
    expect(await stopped()).toMatchObject({ reason: "handover" });
    await delay(100);
    assertSafety(() => expect([stops, sidecar.resignations]).toEqual([[], []]));
    for (const res of writes) res.end("{}");
    await until(() => sidecar.resignations.length === 1);
    expect(stops).toHaveLength(1);
  });

  it("hands over on command and ignores responses to earlier requests", async () => {
    const { sidecar, worker, entries, reports, until } = await start();
    sidecar.mode = "unresponsive";
    // Wait until a request is in flight, so that its response arrives after the resignation.
    await until(() => sidecar.pending.length > 0);
    worker.command({ command: "resign", to: "app-2" });
    await until(() => reports.some(({ report }) => report === "handedOver"));
    expect(sidecar.resignations[0]?.body).toEqual({ token: 10, to: "app-2" });
    const count = entries.length;
    const starts = reports.filter(({ report }) => report === "started").length;
    expect(sidecar.pending, "only the earlier request is in flight").toHaveLength(1);
    sidecar.resume("leader");
    sidecar.mode = "follower";
    await delay(100);
    assertSafety(() => expect(entries).toHaveLength(count));
    expect(reports.filter(({ report }) => report === "started")).toHaveLength(starts);
  });

  it("has its late write rejected after freezing between the deadline check and the write", async () => {
    const { sidecar, worker, entries, reports, ledger, until, stopped } = await start();
    worker.command({ command: "freeze" });
    await until(() => reports.some(({ report }) => report === "frozen"));
    const count = entries.length;
    const from = { decidedAtMs: machineMs() + 10 * LEASE_MS, fromMs: machineMs() + 10 * LEASE_MS };
    const other = { worker: "app-1", token: 11, ...from, untilMs: from.fromMs + 1 };
    const response = await fetch(`${ledger.url}/entries`, { method: "POST", body: JSON.stringify(other) });
    expect(response.status).toBe(201);
    await delay(LEASE_MS);
    // Only the test's own write was added, because the worker is frozen.
    expect(entries).toHaveLength(count + 1);
    sidecar.mode = "follower";
    worker.kill("SIGCONT");
    await stopped();
    await until(() => entries.length === count + 2);
    const late = entries.at(-1);
    assertSafety(() => expect(late).toMatchObject({ token: 10, rejection: "stale token" }));
    expect(late?.atMs).toBeGreaterThan(late?.untilMs ?? Number.POSITIVE_INFINITY);
    const history = new TenureHistory();
    for (const entry of entries) history.add(entry);
    // This rejection is fencing working as intended, not a violation.
    expectNoViolation(findViolations(history.tenures).filter((violation) => violation.startsWith("app-0")));
  });

  it("exits when the demo disconnects", async () => {
    const { worker } = await start();
    worker.disconnect();
    await worker.ended;
    expect(worker.running).toBe(false);
  });
});
