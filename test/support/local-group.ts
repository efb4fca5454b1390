/**
 * A group of real sidecars on loopback, with a DNS server and a file-based group lease. As in a pod whose container
 * restarts, a member keeps its data directory and its peer port (if that is still free) until the test empties the
 * directory. The demo and the benchmarks use this file too, so it must not import Vitest.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { issue, makeCa, writeTlsDir } from "./ca.ts";
import { type DnsServer, startDnsServer } from "./dns-server.ts";
import { type Leader, Sidecar } from "./sidecar.ts";
import { WAIT_TIMEOUT_MS } from "./timeout.ts";
import { Violation } from "./violation.ts";

export const SERVICE = "app-peers.default.svc.cluster.local";

export interface GroupSettings {
  readonly size: number;
  /** Both default to the sidecar's own values. Shorten them only in a test whose subject is expiry. */
  readonly leaseDuration?: string;
  readonly heartbeatInterval?: string;
  /** Leaves the lease duration, the heartbeat interval and the application timeout at the sidecar's defaults. */
  readonly defaultTiming?: boolean;
  /** Additional environment variables, for all members or by name. */
  readonly env?: Readonly<Record<string, string>> | ((name: string) => Readonly<Record<string, string>>);
  /** The program to run instead of dist/main.js. Called at each start. */
  readonly main?: (name: string) => string;
  /** A wrapper command, such as strace with its options. */
  readonly command?: (name: string) => readonly string[];
  /** Enables mutual TLS with a private CA. The default is plain TCP. */
  readonly secure?: boolean;
}

/** A wait polls after a twentieth of its duration so far, within these bounds, because polls cost CPU time. */
const MIN_POLL_MS = 10;
const MAX_POLL_MS = 50;
/** How long a diagnosis waits for a member, which may be paused. */
const DIAGNOSIS_MS = 3_000;

export class LocalGroup {
  readonly settings: GroupSettings;
  readonly directory: string;
  readonly dns: DnsServer;
  readonly #members = new Map<string, Sidecar>();
  readonly #peerPorts = new Map<string, number>();
  readonly #crashes: string[] = [];
  #isStopped = false;

  private constructor(settings: GroupSettings, directory: string, dns: DnsServer) {
    this.settings = settings;
    this.directory = directory;
    this.dns = dns;
  }

  static async create(settings: GroupSettings): Promise<LocalGroup> {
    const directory = await mkdtemp(join(tmpdir(), "tenure-"));
    const group = new LocalGroup(settings, directory, await startDnsServer());
    if (settings.secure === true) await group.#certify();
    return group;
  }

  /** Starts all members and waits until they have formed a group. */
  static async start(settings: GroupSettings): Promise<LocalGroup> {
    const group = await LocalGroup.create(settings);
    try {
      await group.form();
      return group;
    } catch (error) {
      await group.stop();
      throw error;
    }
  }

  get names(): readonly string[] {
    return namesOf(this.settings.size);
  }

  get members(): readonly Sidecar[] {
    return [...this.#members.values()].filter((member) => member.running);
  }

  /** Describes each sidecar that has crashed, including those that have been restarted since. */
  get crashes(): readonly string[] {
    return this.#crashes;
  }

  member(name: string): Sidecar {
    const member = this.#members.get(name);
    if (member === undefined) throw new Error(`${name} was never started`);
    return member;
  }

  dataDir(name: string): string {
    return join(this.directory, name);
  }

  tlsDir(name: string): string {
    return join(this.directory, "tls", name);
  }

  environment(name: string): Record<string, string> {
    const { leaseDuration = "2s", heartbeatInterval = "400ms", env = {}, secure = false } = this.settings;
    const timing = {
      TENURE_LEASE_DURATION: leaseDuration,
      TENURE_HEARTBEAT_INTERVAL: heartbeatInterval,
      // Disabled, because the test's occasional requests must not be treated as an application that has gone idle.
      TENURE_APPLICATION_TIMEOUT: "0",
    };
    return {
      TENURE_NAME: name,
      TENURE_SERVICE: SERVICE,
      TENURE_GROUP_LEASE: `file:${join(this.directory, "group")}`,
      TENURE_DATA_DIR: this.dataDir(name),
      TENURE_DNS_SERVER: this.dns.address,
      TENURE_PEER_HOST: "127.0.0.1",
      TENURE_PEER_PORT: String(this.#peerPorts.get(name) ?? 0),
      TENURE_HTTP_PORT: "0",
      TENURE_OPS_HOST: "127.0.0.1",
      TENURE_OPS_PORT: "0",
      ...(this.settings.defaultTiming === true ? {} : timing),
      ...(secure ? { TENURE_TLS_DIR: this.tlsDir(name) } : { TENURE_INSECURE_PEERS: "true" }),
      ...(typeof env === "function" ? env(name) : env),
    };
  }

  /** Simulates a replacement pod that has lost its volume. */
  async emptyDirectory(name: string): Promise<void> {
    await rm(this.dataDir(name), { recursive: true });
    this.#peerPorts.delete(name);
  }

  /** Starts all members, and returns the holder once they have formed a group. */
  async form(): Promise<Sidecar> {
    await Promise.all(this.names.map((name) => this.startMember(name)));
    return this.untilFormed();
  }

  async startMember(name: string): Promise<Sidecar> {
    const port = this.#peerPorts.get(name);
    if (port !== undefined && !(await isFree(port))) this.#peerPorts.delete(name);
    // A test that has timed out keeps running after its cleanup.
    if (this.#isStopped) throw new Error(`cannot start ${name}, because the group has been stopped`);
    const { command, main } = this.settings;
    const member = new Sidecar(name, this.environment(name), command?.(name) ?? [], main?.(name));
    this.#members.set(name, member);
    void this.#recordCrash(member);
    this.#peerPorts.set(name, (await member.listening()).peers);
    this.publish();
    return member;
  }

  /** Publishes the addresses of the running members in DNS. */
  publish(): void {
    const listening = this.members.filter(({ isListening }) => isListening);
    const hostOf = (name: string): string => this.environment(name)["TENURE_PEER_HOST"] ?? "127.0.0.1";
    const peers = listening.map(({ name, ports }) => ({ name, host: hostOf(name), port: ports.peers }));
    this.dns.setPeers(SERVICE, peers);
  }

  async #recordCrash(member: Sidecar): Promise<void> {
    const { code, signal } = await member.exited;
    if (!member.hasCrashed) return;
    this.#crashes.push(`${member.name} crashed (${code ?? signal})\n${member.tail()}\n${member.stderr}`);
  }

  async #certify(): Promise<void> {
    const ca = await makeCa();
    for (const name of this.names) {
      await writeTlsDir(this.tlsDir(name), ca, await issue(ca, { dnsNames: [`${name}.${SERVICE}`] }));
    }
  }

  /** The `/leader` responses of all members that respond. */
  async leaderResponses(): Promise<readonly Leader[]> {
    const settled = await Promise.allSettled(this.members.map((member) => member.leader()));
    return settled.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  }

  /** Waits for a holder other than `not`. */
  async holder(not: string | null = null): Promise<Sidecar> {
    const found = await this.until("a holder", async () => {
      for (const member of this.members) {
        if (member.name === not) continue;
        const response = await member.leader().catch(() => null);
        if (response?.isLeader === true) return member;
      }
      return null;
    });
    return found;
  }

  /** Waits until every running member reports the same holder, other than `not`. */
  async untilAgreed(not: string | null = null): Promise<Sidecar> {
    return this.until("all members to report the same holder", async () => {
      const responses = await this.leaderResponses();
      const holder = responses.find(({ isLeader, self }) => isLeader && self !== not);
      const isAgreed = responses.length === this.members.length && responses.every(({ name }) => name === holder?.self);
      return holder !== undefined && isAgreed ? this.member(holder.self) : null;
    });
  }

  /**
   * Waits until all running sidecars form one group with a holder and the expected number of voters. It avoids
   * `/leader`, because a request there would count as application activity.
   */
  async untilFormed(): Promise<Sidecar> {
    const size = this.members.length;
    const voters = Math.min(size, size === 4 ? 3 : 5);
    return this.until(`a group of ${size} with ${voters} voters`, async () => {
      const clusters = await Promise.all(this.members.map((member) => member.cluster().catch(() => null)));
      const own = clusters.find((cluster) => cluster !== null && cluster.holder === cluster.self) ?? null;
      if (own === null || own.members.length !== size || own.commitIndex !== own.lastIndex) return null;
      const voting = own.members.filter(({ voter, connected }) => voter && connected).length;
      const isKnown = clusters.every((cluster) => cluster?.holder === own.self);
      return voting === voters && isKnown ? this.member(own.self) : null;
    });
  }

  othersThan(member: Sidecar): readonly Sidecar[] {
    return this.members.filter((other) => other !== member);
  }

  /** Polls until `poll` returns a value other than null. */
  async until<T>(what: string, poll: () => Promise<T | null> | T | null, timeoutMs = WAIT_TIMEOUT_MS): Promise<T> {
    const startMs = performance.now();
    for (;;) {
      const found = await poll();
      if (found !== null) return found;
      const elapsedMs = performance.now() - startMs;
      if (elapsedMs > timeoutMs) throw await this.diagnose(`timed out after ${timeoutMs} ms waiting for ${what}`);
      await delay(Math.min(MAX_POLL_MS, Math.max(MIN_POLL_MS, elapsedMs / 20)));
    }
  }

  /** The error for a wait that has timed out. It is a Violation if two leaders or a crash explain it. */
  async diagnose(problem: string): Promise<Error> {
    const message = `${problem}\n${this.logs()}`;
    // Two pods that each lead with an unchanged token in both rounds were leaders at the same time.
    const [first, second] = [await this.#leaders(), await this.#leaders()];
    const leaders = first.filter((leader) => second.includes(leader));
    if (leaders.length > 1) return new Violation(`${leaders.join(" and ")} lead at the same time; ${message}`);
    return this.#crashes.length === 0 ? new Error(message) : new Violation([...this.#crashes, message].join("\n"));
  }

  async #leaders(): Promise<readonly string[]> {
    const signal = AbortSignal.timeout(DIAGNOSIS_MS);
    const listening = this.members.filter(({ isListening }) => isListening);
    const results = await Promise.allSettled(listening.map((member) => member.request("GET", "/leader", { signal })));
    return results.flatMap((result) => {
      if (result.status === "rejected" || result.value.status !== 200) return [];
      const { self, token } = JSON.parse(result.value.text) as Leader;
      return [`${self} (token ${token})`];
    });
  }

  /** The last log lines of all members. */
  logs(): string {
    const members = [...this.#members.values()];
    return members.map((member) => `--- ${member.name}\n${member.tail()}\n${member.stderr}`).join("\n");
  }

  async stop({ keepDirectory = false }: { readonly keepDirectory?: boolean } = {}): Promise<void> {
    this.#isStopped = true;
    await Promise.all([...this.#members.values()].map((member) => member.stop()));
    await this.dns.close();
    if (!keepDirectory) await rm(this.directory, { recursive: true, force: true });
  }
}

function namesOf(size: number): readonly string[] {
  return Array.from({ length: size }, (_, ordinal) => `app-${ordinal}`);
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = createServer();
    probe.once("error", () => resolve(false));
    probe.listen(port, "127.0.0.1", () => probe.close(() => resolve(true)));
  });
}
