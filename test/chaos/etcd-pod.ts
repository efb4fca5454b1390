/**
 * One pod of the comparison with etcd: an etcd server, and an etcdctl client that campaigns through the cluster and is
 * restarted whenever it exits.
 *
 * The application counts as the leader from etcdctl's first output until etcdctl exits, excluding the time during which
 * the whole pod is paused.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { machineMs } from "../../demo/machine-clock.ts";
import type { Host } from "./network.ts";
import type { Interval } from "./record.ts";

const CLIENT_PORT = 2_379;
const PEER_PORT = 2_380;
const RESTART_MS = 100;

export interface EtcdPodOptions {
  readonly host: Host;
  readonly all: readonly Host[];
  readonly directory: string;
  readonly mark: Readonly<Record<string, string>>;
  /** The arguments of etcdctl: an election or a lock. */
  readonly campaign: readonly string[];
  readonly heartbeatMs: number;
  readonly electionMs: number;
}

export class EtcdPod {
  readonly #options: EtcdPodOptions;
  #server: ChildProcess | null = null;
  #client: ChildProcess | null = null;
  #wanted = false;
  #leaderSinceMs: number | null = null;
  #pausedSinceMs: number | null = null;
  /** The completed intervals during which the pod considered itself the leader and was not paused. */
  readonly leaderships: Interval[] = [];

  constructor(options: EtcdPodOptions) {
    this.#options = options;
  }

  get name(): string {
    return this.#options.host.name;
  }

  get isLeader(): boolean {
    return this.#leaderSinceMs !== null && this.#pausedSinceMs === null;
  }

  get running(): boolean {
    return this.#wanted && this.#pausedSinceMs === null;
  }

  /** Includes the current interval. */
  get allLeaderships(): readonly Interval[] {
    const open = this.isLeader ? [{ fromMs: this.#leaderSinceMs ?? 0, toMs: machineMs() }] : [];
    return [...this.leaderships, ...open];
  }

  start(): void {
    const { host, all, directory, heartbeatMs, electionMs } = this.#options;
    const peerUrl = ({ address }: Host): string => `http://${address}:${PEER_PORT}`;
    const clientUrl = `http://${host.address}:${CLIENT_PORT}`;
    this.#wanted = true;
    const flags = {
      name: host.name,
      "data-dir": join(directory, host.name),
      "log-level": "error",
      "listen-peer-urls": peerUrl(host),
      "initial-advertise-peer-urls": peerUrl(host),
      "listen-client-urls": clientUrl,
      "advertise-client-urls": clientUrl,
      "initial-cluster": all.map((one) => `${one.name}=${peerUrl(one)}`).join(","),
      "heartbeat-interval": heartbeatMs,
      "election-timeout": electionMs,
    };
    this.#server = this.#spawn(["etcd", ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)]);
    this.#startClient();
  }

  /** Sends SIGKILL to the server and the client. */
  async kill(): Promise<void> {
    this.#wanted = false;
    this.#end();
    const gone = [this.#server, this.#client].map(async (child) => {
      if (child === null || child.exitCode !== null || child.signalCode !== null) return;
      const ended = new Promise((resolve) => void child.once("exit", resolve));
      child.kill("SIGCONT");
      child.kill("SIGKILL");
      await ended;
    });
    await Promise.all(gone);
    this.#pausedSinceMs = null;
  }

  pause(): void {
    for (const child of [this.#server, this.#client]) child?.kill("SIGSTOP");
    const nowMs = machineMs();
    this.#pausedSinceMs = nowMs;
    if (this.#leaderSinceMs !== null) this.leaderships.push({ fromMs: this.#leaderSinceMs, toMs: nowMs });
  }

  resume(): void {
    if (this.#leaderSinceMs !== null) this.#leaderSinceMs = machineMs();
    this.#pausedSinceMs = null;
    for (const child of [this.#client, this.#server]) child?.kill("SIGCONT");
  }

  #startClient(): void {
    const { all, campaign } = this.#options;
    const endpoints = all.map(({ address }) => `${address}:${CLIENT_PORT}`).join(",");
    const client = this.#spawn(["etcdctl", "--endpoints", endpoints, ...campaign], { ETCDCTL_API: "3" });
    this.#client = client;
    client.stdout?.on("data", () => {
      if (client === this.#client && this.#wanted) this.#leaderSinceMs ??= machineMs();
    });
    client.once("exit", () => {
      if (client !== this.#client) return;
      this.#end();
      setTimeout(() => {
        if (this.#wanted && client === this.#client) this.#startClient();
      }, RESTART_MS);
    });
  }

  #end(): void {
    if (this.#leaderSinceMs !== null && this.#pausedSinceMs === null) {
      this.leaderships.push({ fromMs: this.#leaderSinceMs, toMs: machineMs() });
    }
    this.#leaderSinceMs = null;
  }

  #spawn(command: readonly string[], env: Readonly<Record<string, string>> = {}): ChildProcess {
    const [program = "", ...args] = [...this.#options.host.enter, ...command];
    const child = spawn(program, args, {
      env: { ...process.env, ...this.#options.mark, ...env },
      stdio: ["ignore", "pipe", "ignore"],
      detached: true,
    });
    child.stdout?.resume();
    child.once("error", () => undefined);
    return child;
  }
}
