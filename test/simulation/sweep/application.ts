/**
 * An application process that is connected to one sidecar process. It works until the last deadline that it has
 * received, even after a crash of its sidecar, and gives a lock up only when the sidecar tells it to.
 */
import type { FencingToken } from "../../../src/base/types.ts";
import type { AcquireMessage, Session, SessionEvent } from "../../../src/features/locks/session/api.ts";
import { unixMs } from "../../../src/ports/wall-clock.ts";
import { DEFAULT_LOCK, type Hold } from "../black-box/holds.ts";
import type { Sidecar } from "../black-box/sidecar.ts";
import type { Ledger } from "./ledger.ts";

/** What the applications contend for, besides leadership. */
export type LockKind = "mutex" | "semaphore" | "job";

/** The old holder has one permit. The others want both, so one of them always waits for the old holder's. */
const PERMITS = 2;
const JOB_PERIOD_MS = 60_000;
const RENEWAL_INTERVAL_MS = 400;

interface Request {
  readonly terms: Pick<AcquireMessage, "name" | "permits" | "job">;
  hold?: Hold | undefined;
  /** The sidecar has refused or ended the request. */
  isOver?: boolean;
}

export class Application {
  readonly client: string;
  readonly #sidecar: Sidecar;
  readonly #ledger: Ledger;
  readonly #leads: boolean;
  readonly #session: Session;
  readonly #untrack: () => void;
  readonly #requests = new Map<number, Request>();
  #leadership: Hold | undefined;
  #resignedToken = 0;
  #lastId = 0;
  #isSilent = false;

  constructor(client: string, sidecar: Sidecar, ledger: Ledger, leads: boolean) {
    const { application, locks } = sidecar.services;
    this.client = client;
    this.#sidecar = sidecar;
    this.#ledger = ledger;
    this.#leads = leads;
    this.#untrack = leads ? application.trackConnection(client) : () => undefined;
    this.#session = locks.openSession(client, (event) => this.#onEvent(event));
    application.onChange(() => this.#lead());
    this.#tick();
  }

  get isRunning(): boolean {
    return !this.#isSilent && !this.#sidecar.ended;
  }

  /** A contender for a job calls both the occurrence that the old holder runs and the next one. */
  request(kind: LockKind, role: "holder" | "contender"): void {
    for (const index of role === "holder" || kind === "mutex" ? [0] : [0, 1]) this.#request(kind, index);
  }

  /** Requests a third occurrence or permit. The others may have run, or may be all that this application waits for. */
  requestAgain(kind: LockKind): void {
    if (kind !== "mutex") this.#request(kind, 2);
  }

  /** Stays connected and sends nothing more. Its deadlines still count. */
  hang(): void {
    this.#isSilent = true;
  }

  /** Releases everything and disconnects. */
  exit(): void {
    if (!this.isRunning) return;
    this.#resign();
    for (const id of this.#requests.keys()) this.#release(id);
    this.#isSilent = true;
    this.#session.close();
    this.#untrack();
  }

  #tick(): void {
    if (!this.isRunning) return;
    this.#sidecar.after(RENEWAL_INTERVAL_MS, () => this.#tick());
    this.#lead();

    const ended = [...this.#requests].filter(([, { isOver }]) => isOver);
    for (const [id, { terms, hold }] of ended) {
      this.#release(id);
      if (terms.job === undefined || hold === undefined) this.#acquire(terms);
    }
    if (this.#requests.size > 0) this.#session.receive([{ op: "renew", at: this.#sidecar.clock.monotonic() }]);
  }

  #lead(): void {
    if (!this.#leads || !this.isRunning || this.#sidecar.machine.paused) return;
    const terms = { acceptsStretch: true, isContinuous: true };
    const { token, deadlineMonotonicNs, reason } = this.#sidecar.services.application.leader(this.client, terms);
    if (token !== null && token > this.#resignedToken && deadlineMonotonicNs !== null)
      this.#leadership = this.#record(DEFAULT_LOCK, token, Number(deadlineMonotonicNs) / 1e6) ?? this.#leadership;
    if (reason === "draining") this.#resign();
  }

  #resign(): void {
    const hold = this.#leadership;
    if (hold === undefined) return;
    this.#leadership = undefined;
    this.#resignedToken = hold.token;
    this.#ledger.onRelease(hold);
    const { services, release } = this.#sidecar;
    services.application
      .resign(null, hold.token)
      .catch((error: unknown) => error instanceof release.TenureError || this.#sidecar.fatal(error));
  }

  #request(kind: LockKind, index: number): void {
    const calledAt = unixMs(this.#sidecar.clock);
    const dueAt = this.#ledger.firstDueAt(calledAt - JOB_PERIOD_MS) + index * JOB_PERIOD_MS;
    const job = { run: `${this.client}.${index}`, calledAt, dueAt, keepMs: 0 };
    this.#acquire({ name: kind, ...(kind === "semaphore" && { permits: PERMITS }), ...(kind === "job" && { job }) });
  }

  #acquire(terms: Request["terms"]): void {
    this.#lastId += 1;
    this.#requests.set(this.#lastId, { terms });
    this.#session.receive([{ op: "acquire", id: this.#lastId, at: this.#sidecar.clock.monotonic(), ...terms }]);
  }

  #release(id: number): void {
    const { terms, hold } = this.#requests.get(id) ?? {};
    this.#requests.delete(id);
    if (hold !== undefined) this.#ledger.onRelease(hold);
    const hasRun = terms?.job !== undefined && hold !== undefined;
    this.#session.receive([{ op: "release", id, ...(hasRun && { outcome: "interrupted" }) }]);
  }

  /** Must not call back into the session, so a request that has ended waits for the next tick. */
  #onEvent(event: SessionEvent): void {
    if (!this.isRunning) return;
    if (event.event === "renewed") {
      for (const { hold, isOver } of this.#requests.values())
        if (hold !== undefined && isOver !== true) this.#record(hold.lock, hold.token, event.at + event.ttlMs);
    }

    const request = "id" in event ? this.#requests.get(event.id ?? 0) : undefined;
    if (request === undefined) return;
    if (event.event === "lost" || event.event === "error") request.isOver = true;
    if (event.event === "denied") {
      // A denial of an occurrence that has run is final.
      if (event.reason === "already-ran") this.#requests.delete(event.id);
      else request.isOver = true;
    }
    if (event.event !== "granted") return;

    request.hold = this.#record(event.name, event.token, event.at + event.ttlMs);
    if (request.hold === undefined) request.isOver = true;
    else if (request.terms.job !== undefined) this.#ledger.onJobStart(request.terms.job, this.client);
  }

  #record(lock: string, token: FencingToken, deadline: number): Hold | undefined {
    return this.#ledger.onDeadline({ lock, client: this.client, token }, deadline, this.#sidecar.machine.clock);
  }
}
