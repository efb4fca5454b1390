/**
 * One process of a scheduler example. Most schedulers do not pass the due time to the job, so the process connects to
 * its sidecar through a relay that records which occurrences it requests. The relay also keeps the address stable while
 * the sidecar restarts.
 */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { createInterface } from "node:readline";
import type { LocalGroup } from "../../support/local-group.ts";
import { Singleton } from "../../support/singletons.ts";
import type { SchedulerExample } from "./scheduler-examples.ts";

const START = /(?<at>\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d[.,\d]*Z?).*(?:writes the report|Sending due task)/gu;

/** All times are in milliseconds since the Unix epoch. */
export interface JobRequest {
  /** NaN if the integration did not pass a due time. */
  readonly dueAt: number;
  grantedAt: number | null;
  /** When the request was denied or released, or null if the process never completed it. */
  endedAt: number | null;
  /** The reason if the request was denied, or the code if it was rejected. */
  denial?: string | undefined;
}

interface SessionMessage {
  readonly op?: string;
  readonly event?: string;
  readonly id?: number;
  readonly reason?: string;
  readonly code?: string;
  readonly job?: { readonly dueAt?: number };
}

export class SchedulerProcess {
  readonly example: SchedulerExample;
  readonly pod: string;
  readonly program: Singleton;
  /** When the test killed or terminated the process. */
  stoppedAt: number | null = null;
  readonly #requests = new Map<number, JobRequest>();
  readonly #relay: Server;

  private constructor(example: SchedulerExample, command: readonly string[], pod: string, relay: Server) {
    this.example = example;
    this.pod = pod;
    this.#relay = relay;
    this.program = new Singleton(command, `http://127.0.0.1:${(relay.address() as AddressInfo).port}`);
  }

  static async start(
    example: SchedulerExample,
    command: readonly string[],
    group: LocalGroup,
    pod: string,
  ): Promise<SchedulerProcess> {
    const relay = createServer({ noDelay: true }).listen(0, "127.0.0.1");
    await once(relay, "listening");
    const started = new SchedulerProcess(example, command, pod, relay);
    relay.on("connection", (client) => {
      const sidecar = group.member(pod);
      if (!sidecar.running || !sidecar.isListening) return void client.destroy();
      const upstream = connect({ host: "127.0.0.1", port: sidecar.ports.api, noDelay: true });
      started.#forward(client, upstream);
      started.#forward(upstream, client);
    });
    return started;
  }

  get requests(): readonly JobRequest[] {
    return [...this.#requests.values()];
  }

  /** The due time of each run that the job itself has logged, or NaN for a run that had no grant of its own. */
  get starts(): readonly number[] {
    const matches = [...this.program.output.matchAll(START)];
    const logged = matches.map(({ groups }) => Date.parse(groups?.["at"]?.replace(",", ".") ?? ""));
    if (this.example.logsDueTime === true) return logged;
    // The runs share one lock, so each belongs to the latest grant before its log line.
    const grants = this.requests
      .flatMap(({ dueAt, grantedAt }) => (grantedAt === null ? [] : [{ dueAt, grantedAt }]))
      .toSorted((a, b) => a.grantedAt - b.grantedAt);
    return logged.map((at) => grants.findLast(({ grantedAt }) => grantedAt <= at)?.dueAt ?? Number.NaN);
  }

  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    this.stoppedAt ??= Date.now();
    if (signal === "SIGTERM") await this.program.stop();
    else this.program.kill(signal);
    await this.program.exited;
    this.#relay.close();
  }

  #forward(from: Socket, to: Socket): void {
    createInterface({ input: from })
      .on("line", (line) => this.#record(line))
      .on("error", () => to.destroy());
    from.on("error", () => to.destroy());
    from.pipe(to);
  }

  #record(line: string): void {
    // The session starts with an HTTP upgrade, and a killed process can leave an incomplete line.
    if (!/^\{.*\}$/u.test(line)) return;
    const { op, event, id = 0, reason, code, job } = JSON.parse(line) as SessionMessage;
    const request = this.#requests.get(id);
    if (request === undefined) {
      if (job === undefined) return;
      this.#requests.set(id, { dueAt: job.dueAt ?? Number.NaN, grantedAt: null, endedAt: null });
      return;
    }
    if (event === "granted") request.grantedAt ??= Date.now();
    if (event === "denied" || event === "error") request.denial = reason ?? code;
    if (op === "release" || event === "denied" || event === "error") request.endedAt ??= Date.now();
  }
}
