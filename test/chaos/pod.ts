/**
 * One pod of the test bed: a sidecar, its application, its volume, its clock, and the agent in its network namespace.
 * Every exit of the sidecar is reported to the test bed.
 */
import { appendFileSync } from "node:fs";
import { SERVICE } from "../support/local-group.ts";
import { redirectEnv } from "../support/redirect-connections.ts";
import { type Exit, type LogLine, Sidecar } from "../support/sidecar.ts";
import { Agent } from "./agent-process.ts";
import { type ClockProfile, rateOf, underClock } from "./clock.ts";
import { HelperProcess } from "./helper-process.ts";
import type { Host } from "./network.ts";
import type { Volume } from "./volume.ts";
import type { ApplicationCommand, Report } from "./application-protocol.ts";

export interface PodOptions {
  readonly name: string;
  readonly host: Host;
  readonly isIsolated: boolean;
  readonly volume: Volume;
  readonly clock: ClockProfile;
  /** A constant file to mount over a slow pod's /proc/uptime; see clock.ts. */
  readonly frozenUptime: string | null;
  readonly tlsDirectory: string;
  /** The bundle under test. */
  readonly main: string;
  readonly groupLeasePath: string;
  /** The file that lists the connections to route through proxies. */
  readonly cablesFile: string;
  readonly leaseMs: number;
  readonly heartbeatMs: number;
  /** The size of the partitioned set; 0: the application uses the default lock only. */
  readonly partitions: number;
  /** Environment variables that tag every process, so that the cleanup can find it. */
  readonly mark: Readonly<Record<string, string>>;
  readonly logFile: string;
  readonly reported: (pod: Pod, report: Report) => void;
  readonly ended: (pod: Pod, exit: Exit, last: LogLine | undefined) => void;
}

export interface LastResponse {
  readonly status: number;
  readonly reason: string;
  readonly holder: string | null;
}

const PEER_PORT = 7_400;
const NO_RESPONSE: LastResponse = { status: 0, reason: "", holder: null };
/** The minimum process age at which log timestamps give an accurate clock rate. */
const RATE_AGE_MS = 4_000;
const RATE_TOLERANCE = 0.01;

export class Pod {
  readonly options: PodOptions;
  readonly agent: Agent;
  #dnsAddress = "";
  /** Without a network namespace, the sidecar picks a free port. */
  #peerPort: number | null = null;
  #application: HelperProcess | null = null;
  #sidecar: Sidecar | null = null;
  /** Null until the sidecar listens. */
  #apiPort: number | null = null;
  readonly #onResigned: ((status: number) => void)[] = [];
  readonly #runningBursts = new Set<number>();
  #lastBurstId = 0;
  lastResponse: LastResponse = NO_RESPONSE;
  /** Set this before stopping the sidecar on purpose. */
  expectsExit = false;
  logBytes = 0;
  starts = 0;
  /** The clock rate measured from the sidecar's log timestamps, and the period over which it was measured. */
  measuredRate: { readonly rate: number; readonly ageMs: number } | null = null;

  constructor(options: PodOptions) {
    this.options = options;
    this.agent = new Agent(options.host.enter, options.mark);
  }

  get name(): string {
    return this.options.name;
  }

  get rate(): number {
    return rateOf(this.options.clock);
  }

  /** Whether the measured clock rate is the intended one. */
  get isRateProven(): boolean {
    return this.measuredRate !== null && Math.abs(this.measuredRate.rate - this.rate) < RATE_TOLERANCE;
  }

  get sidecar(): Sidecar | null {
    return this.#sidecar?.running === true ? this.#sidecar : null;
  }

  /** Returns the running sidecar, or throws. */
  get running(): Sidecar {
    if (this.sidecar === null) throw new Error(`${this.name} is not running`);
    return this.sidecar;
  }

  get application(): HelperProcess | null {
    return this.#application?.running === true ? this.#application : null;
  }

  /** The last known peer address, even while the sidecar is down. Null until the port is known. */
  get peerAddress(): { readonly name: string; readonly host: string; readonly port: number } | null {
    const { host, isIsolated } = this.options;
    const port = isIsolated ? PEER_PORT : this.#peerPort;
    return port === null ? null : { name: this.name, host: host.address, port };
  }

  async open(): Promise<void> {
    this.#dnsAddress = (await this.agent.counts()).dnsAddress;
    this.startApplication();
  }

  /** Resolves once the sidecar is listening. */
  async start(): Promise<void> {
    this.expectsExit = false;
    this.starts += 1;
    const { host, clock, frozenUptime, main } = this.options;
    // Detach from the terminal, so that Ctrl-C reaches only the test bed, which then stops its pods.
    const command = ["setsid", ...host.enter, ...underClock(clock, frozenUptime)];
    const spawnedMs = Date.now();
    const sidecar = new Sidecar(this.name, this.#environment(), command, main);
    this.#sidecar = sidecar;
    this.#apiPort = null;
    sidecar.follow((line) => this.#logged(line, spawnedMs));
    void sidecar.exited.then((exit) => this.#exited(sidecar, exit));
    const { api, peers } = await sidecar.listening();
    this.#peerPort = peers;
    this.#setApiPort(api);
  }

  startApplication(): void {
    const { clock, mark, host, reported, leaseMs, partitions } = this.options;
    const application: HelperProcess = new HelperProcess({
      script: "application.ts",
      enter: host.enter,
      env: {
        ...mark,
        RATE: clock.kind === "rate" ? String(clock.rate) : "",
        LEASE_MS: String(leaseMs),
        PARTITIONS: String(partitions),
      },
      // application.ts sends no other message type.
      onMessage: (message) => {
        const report = message as Report;
        this.#onReport(report, reported);
        if (report.report === "stop") application.send({ command: "stop-recorded" } satisfies ApplicationCommand);
      },
      ended: (signal, stderr) => {
        for (const resolve of this.#onResigned.splice(0)) resolve(0);
        this.#runningBursts.clear();
        if (signal !== "SIGKILL")
          this.options.reported(this, { report: "violation", text: `the application exited: ${stderr}` });
      },
    });
    this.#application = application;
    this.#setApiPort(this.#apiPort);
  }

  /** Makes the application stop and resign. Resolves with the HTTP status, or 0 if there was no response. */
  resign(): Promise<number> {
    if (this.application === null) return Promise.resolve(0);
    return new Promise((resolve) => {
      this.#onResigned.push(resolve);
      this.#sendToApplication({ command: "resign" });
    });
  }

  /** Starts a burst in the application. The returned function tells whether the burst or the application has ended. */
  burst(size: number, holdMs: number): () => boolean {
    if (this.application === null) throw new Error("the application is not running");
    this.#lastBurstId += 1;
    const id = this.#lastBurstId;
    this.#runningBursts.add(id);
    this.#sendToApplication({ command: "burst", id, size, holdMs });
    return () => !this.#runningBursts.has(id);
  }

  /** Returns the value of a metric, or null. Unlike `Sidecar.metric`, this works inside the pod's network namespace. */
  async metric(line: string): Promise<number | null> {
    const { text } = await this.agent.get(this.running.ports.ops, "/metrics");
    const found = text.split("\n").find((row) => row.startsWith(`${line} `));
    return found === undefined ? null : Number(found.slice(line.length + 1).split(" ")[0]);
  }

  async close(): Promise<void> {
    this.expectsExit = true;
    await this.#sidecar?.stop();
    await this.#application?.crash();
    await this.agent.crash();
  }

  #environment(): Record<string, string> {
    const { name, volume, groupLeasePath, cablesFile, leaseMs, heartbeatMs, host, isIsolated, tlsDirectory, mark } =
      this.options;
    return {
      ...mark,
      TENURE_NAME: name,
      TENURE_SERVICE: SERVICE,
      ...redirectEnv(cablesFile),
      TENURE_GROUP_LEASE: `file:${groupLeasePath}`,
      TENURE_DATA_DIR: volume.directory,
      TENURE_LEASE_DURATION: `${leaseMs}ms`,
      TENURE_HEARTBEAT_INTERVAL: `${heartbeatMs}ms`,
      // The faults and the bounds of the verdict are multiples of one fixed lease.
      TENURE_MAX_LEASE_STRETCH: "1",
      TENURE_DRAIN_TIMEOUT: "2s",
      TENURE_DNS_SERVER: this.#dnsAddress,
      TENURE_PEER_HOST: host.address,
      TENURE_PEER_PORT: isIsolated ? String(PEER_PORT) : "0",
      TENURE_HTTP_PORT: "0",
      TENURE_OPS_HOST: "127.0.0.1",
      TENURE_OPS_PORT: "0",
      TENURE_TLS_DIR: tlsDirectory,
    };
  }

  #sendToApplication(command: ApplicationCommand): void {
    this.#application?.send(command);
  }

  #setApiPort(port: number | null): void {
    this.#apiPort = port;
    this.#sendToApplication({ command: "set-port", port });
  }

  #onReport(report: Report, reported: PodOptions["reported"]): void {
    if (report.report === "response") this.lastResponse = report;
    if (report.report === "resigned") for (const resolve of this.#onResigned.splice(0)) resolve(report.status);
    if (report.report === "burst-ended") this.#runningBursts.delete(report.id);
    reported(this, report);
  }

  #logged(line: LogLine, spawnedMs: number): void {
    const text = JSON.stringify(line);
    this.logBytes += text.length + 1;
    appendFileSync(this.options.logFile, `${text}\n`);
    const ageMs = Date.now() - spawnedMs;
    // A line that is read late distorts the measurement, so each line is measured until one shows the intended rate.
    if (this.isRateProven || ageMs < RATE_AGE_MS || typeof line["time"] !== "string") return;
    this.measuredRate = { rate: (Date.parse(line["time"]) - spawnedMs) / ageMs, ageMs };
  }

  #exited(sidecar: Sidecar, exit: Exit): void {
    if (sidecar !== this.#sidecar) return;
    const label = JSON.stringify({ at: new Date().toISOString(), exit, stderr: sidecar.stderr });
    appendFileSync(this.options.logFile, `${label}\n`);
    this.#setApiPort(null);
    this.options.ended(this, exit, sidecar.log.at(-1));
  }
}
