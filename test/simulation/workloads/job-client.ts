/**
 * An application process that runs scheduled jobs over one session, as the client libraries do: it renews while it
 * waits or works, and repeats its waiting requests with the same run ID after its sidecar has restarted.
 */
import { type FencingToken, holderMs } from "../../../src/base/types.ts";
import type { ClientMessage, ReleaseMessage, Session, SessionEvent } from "../../../src/features/locks/session/api.ts";
import type { JobRun } from "../../../src/features/jobs/api.ts";
import type { Environment } from "../engine/environment.ts";
import type { Machine } from "../engine/machine.ts";
import type { NodeProcess } from "../engine/node-process.ts";

const RENEWAL_MS = 500;

export interface JobCallOptions extends Omit<JobRun, "run"> {
  readonly lock: string;
  readonly workMs: number;
  /** The client cancels a request that has no result after this long. */
  readonly timeoutMs: number;
  /** Sent with the release. */
  readonly keepAfterMs?: number;
  readonly outcome?: NonNullable<ReleaseMessage["outcome"]>;
  /** Called for the first request, and for each repetition over a new connection. */
  readonly onRequest?: () => void;
  readonly onStart?: (groupId: string | null) => void;
  /** Called when the work ends. A paused pod finishes it only once it has resumed, and a deleted one never does. */
  readonly onEnd?: (isKilled: boolean) => void;
  /** Called if the call ends without a start. */
  readonly onSkip?: () => void;
}

export interface JobCall {
  /** "started", "cancelled", "pod deleted", the reason of a denial or the code of an error. Null while it waits. */
  result: string | null;
  /** The pod that a denial named. */
  holder: string | null;
  /** The event that decided the call. */
  event?: SessionEvent;
}

interface Request {
  readonly options: JobCallOptions;
  readonly run: string;
  readonly call: JobCall;
  readonly pod: number;
  token: FencingToken | null;
}

export class JobClient {
  readonly machine: Machine;
  readonly #env: Environment;
  readonly #client: string;
  readonly #requests = new Map<number, Request>();
  #connection: { readonly sidecar: NodeProcess; readonly session: Session } | null = null;
  /** The messages that a paused sidecar has not read yet. */
  #unread: ClientMessage[] = [];
  /** Runs once the sidecar has read those messages, or has ended. */
  readonly #afterRead: (() => void)[] = [];
  #lastId = 0;
  #isRenewing = false;

  constructor(machine: Machine, env: Environment, name = "scheduler") {
    this.machine = machine;
    this.#env = env;
    this.#client = `${name}${machine.position}`;
  }

  call(options: JobCallOptions): JobCall {
    const id = (this.#lastId += 1);
    const call: JobCall = { result: null, holder: null };
    const request = { options, run: `${this.#client}r${id}`, call, pod: this.machine.pods, token: null };
    this.#connect();
    this.#requests.set(id, request);
    this.#send(this.#acquire(id, request));
    this.#env.scheduler.after(options.timeoutMs, () => {
      if (call.result !== null) return;
      this.#end(id, "cancelled");
      this.#send({ op: "release", id });
    });
    if (!this.#isRenewing) this.#renewLater();
    return call;
  }

  /** Breaks the connection. The client reconnects with its next message. */
  disconnect(): void {
    if (this.#connection?.sidecar.ended === false) this.#connection.session.close();
    this.#connection = null;
  }

  /** The process dies. It leaves its jobs running, and neither renews nor releases them. */
  crash(): void {
    this.disconnect();
    this.#requests.clear();
  }

  #acquire(id: number, { options, run }: Request): ClientMessage {
    options.onRequest?.();
    // Like the codec, the sidecar ignores the fields that are not part of a job.
    const [{ lock }, job] = [options, { ...options, run }];
    return { op: "acquire", id, name: lock, at: this.machine.holderNow(), job };
  }

  #renewLater(): void {
    this.#isRenewing = this.#requests.size + this.#unread.length + this.#afterRead.length > 0;
    if (!this.#isRenewing) return;
    this.#env.scheduler.after(RENEWAL_MS, () => {
      this.#connect();
      this.#send({ op: "renew", at: this.machine.holderNow() });
      this.#renewLater();
    });
  }

  #connect(): void {
    const { sidecar, paused, pods } = this.machine;
    for (const [id, { pod }] of this.#requests) if (pod !== pods) this.#end(id, "pod deleted");
    if (sidecar === null || paused || this.#connection?.sidecar === sidecar) return;
    const session = sidecar.locks.openSession(this.#client, (event) => {
      if (!sidecar.ended) this.#onEvent(sidecar, event);
    });
    this.#connection = { sidecar, session };
    const waiting = [...this.#requests].filter(([, { token }]) => token === null);
    this.#unread = waiting.map(([id, request]) => this.#acquire(id, request));
  }

  #send(message: ClientMessage): void {
    const connection = this.#connection;
    const isOpen = connection !== null && !connection.sidecar.ended;
    this.#unread.push(message);
    if (isOpen && this.machine.paused) return;

    const messages = this.#unread.splice(0);
    for (const action of this.#afterRead.splice(0)) action();
    if (isOpen) connection.session.receive(messages);
  }

  #onEvent(sidecar: NodeProcess, event: SessionEvent): void {
    const call = "id" in event ? this.#requests.get(event.id)?.call : undefined;
    if (call?.result === null) call.event = event;
    if (event.event === "granted") this.#start(sidecar, event);
    else if (event.event === "denied") this.#end(event.id, event.reason, event.holder);
    else if (event.event === "error") this.#end(event.id ?? 0, event.code);
  }

  #start(sidecar: NodeProcess, { id, name, token, at, ttlMs }: Extract<SessionEvent, { event: "granted" }>): void {
    const { scheduler, checks } = this.#env;
    const request = this.#requests.get(id);
    // The sidecar has not read the cancellation yet.
    if (request === undefined) return;
    const { workMs, keepAfterMs, outcome, onStart } = request.options;
    const deadline = holderMs(at + ttlMs);
    checks.namedLocks.onGrant({ machine: this.machine, client: request.run, lock: name, token, deadline, of: null });
    request.token = token;
    request.call.result = "started";
    onStart?.(sidecar.node.groupId);
    scheduler.after(workMs, () => {
      checks.namedLocks.onStop(name, token);
      this.#reportEnd(request);
      if (!this.#requests.delete(id)) return;
      const keep = keepAfterMs !== undefined && { keepMs: keepAfterMs };
      this.#send({ op: "release", id, ...keep, ...(outcome !== undefined && { outcome }) });
    });
  }

  #reportEnd(request: Request): void {
    const { onEnd } = request.options;
    if (onEnd === undefined) return;
    const isKilled = request.pod !== this.machine.pods;
    if (isKilled || !this.machine.paused) return onEnd(isKilled);
    this.#afterRead.push(() => onEnd(request.pod !== this.machine.pods));
  }

  #end(id: number, result: string, holder: string | null = null): void {
    const request = this.#requests.get(id);
    this.#requests.delete(id);
    if (request?.call.result !== null) return;
    Object.assign(request.call, { result, holder });
    request.options.onSkip?.();
  }
}
