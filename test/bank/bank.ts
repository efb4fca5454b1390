/** One bank: a ledger in a database, and a group of pods whose workers deposit into it. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { within } from "../chaos/wait.ts";
import { freePort } from "../process/support/free-port.ts";
import { LocalGroup } from "../support/local-group.ts";
import { redirectEnv } from "../support/redirect-connections.ts";
import { HANG_TIMEOUT_MS } from "../support/timeout.ts";
import { expectNoViolation } from "../support/violation.ts";
import { Cable } from "./cable.ts";
import { Pod } from "./pod.ts";
import type { Program } from "./programs.ts";
import type { Database } from "./servers.ts";
import { type Journal, WorkerProcess } from "./worker-process.ts";

export const LEASE_MS = 600;
/** As long as the failover of a named lock. */
export const REDIS_TTL_MS = 2.5 * LEASE_MS;
/** Longer than a failover, so that a successor finds the transaction of a paused holder still open. */
export const IDLE_SECONDS = 3;
/** The libraries' own idle timeout. */
const DEFAULT_IDLE_SECONDS = 10;

const SHORT_LEASE = {
  TENURE_LEASE_DURATION: `${LEASE_MS}ms`,
  TENURE_HEARTBEAT_INTERVAL: `${LEASE_MS / 5}ms`,
  // The pauses would otherwise stretch the lease, until every failover took longer than the idle timeout.
  TENURE_MAX_LEASE_STRETCH: "1",
};

/** A framework's transaction calls the function without an earlier claim, and with the default idle timeout. */
const FRAMEWORK_OPTIONS = [
  String.raw`-c default_transaction_isolation=read\ committed`,
  `-c idle_in_transaction_session_timeout=${IDLE_SECONDS}s`,
].join(" ");

/** How deposits are protected. Only the Python worker implements the flawed designs. */
export type Design = "fence" | "no fence" | "check at the write" | "claim in the first transaction" | "redis";

export interface BankOptions {
  /** The name of the ledger's table, and the scope of the fence. */
  readonly name: string;
  readonly design: Design;
  readonly database: Database;
  /** The worker of each pod. */
  readonly programs: readonly Program[];
  /** Workers use the libraries' fence by default. Frameworks mix it with the function. Pollers use leadership. */
  readonly workers?: "frameworks" | "pollers";
  readonly redisPort?: number;
  /** Uses TLS and the default timing, as the chart does, instead of a short lease and a short idle timeout. */
  readonly hasDefaults?: boolean;
}

export interface Audit {
  readonly acknowledged: number;
  /** Acknowledged deposits without an entry, plus entries that did not raise the balance. */
  readonly lost: number;
}

export class Bank {
  readonly options: BankOptions;
  readonly pods: Pod[] = [];
  readonly journal: Journal = { lastId: 0, acknowledged: [], errors: [], violations: [] };
  #group: LocalGroup | null = null;
  readonly #cables: Cable[] = [];

  constructor(options: BankOptions) {
    this.options = options;
  }

  /** Resolves once the workers have made their first deposits. */
  async open(): Promise<void> {
    const { name, design, database, programs, workers, redisPort, hasDefaults = false } = this.options;
    const isGuarded = design === "fence" && database.name === "PostgreSQL";
    for (const ledger of this.#ledgers) {
      const table = `CREATE TABLE ${ledger} (id INT PRIMARY KEY, balance INT NOT NULL)`;
      const guard = isGuarded ? `SELECT tenure_guard('${ledger}')` : "";
      await database.server.query(`${table}; CREATE INDEX ${ledger}_i ON ${ledger} (balance); ${guard}`);
    }
    const peerCables = design === "redis" ? new Map<string, Cable[]>() : await this.#startGroup();
    for (const [ordinal, program] of programs.entries()) {
      const pod = `app-${ordinal}`;
      const toDatabase = await this.#openCable(database.server.port);
      const toRedis = redisPort === undefined ? [] : [await this.#openCable(redisPort)];
      const env = {
        BANK: name,
        DESIGN: design,
        DATABASE: database.name,
        DATABASE_PORT: String(toDatabase.port),
        IDLE_SECONDS: String(hasDefaults ? DEFAULT_IDLE_SECONDS : IDLE_SECONDS),
        PGOPTIONS: workers === "frameworks" ? FRAMEWORK_OPTIONS : "",
        REDIS_PORT: String(toRedis[0]?.port ?? ""),
        REDIS_TTL_MS: String(REDIS_TTL_MS),
        TENURE_URL: `http://127.0.0.1:${this.#group?.member(pod).ports.api ?? 1}`,
      };
      const cables = [toDatabase, ...toRedis, ...(peerCables.get(pod) ?? [])];
      const startWorker = (): WorkerProcess => new WorkerProcess(program.language, program.command, env, this.journal);
      this.pods.push(new Pod({ name: pod, group: this.#group, database: toDatabase, cables, startWorker }));
    }
    await this.untilWorking();
  }

  /** Waits for another deposit from every worker, or from one of the pollers, which keep their leadership. */
  async untilWorking(): Promise<void> {
    const before = this.pods.map(({ worker }) => worker.acknowledged);
    const needed = this.options.workers === "pollers" ? 1 : this.pods.length;
    const working = (): number => this.pods.filter(({ worker }, at) => worker.acknowledged > (before[at] ?? 0)).length;
    await this.until("the workers to deposit", () => working() >= needed);
  }

  /** Waits for the condition. Rejects after a timeout, or as soon as a process has exited or misused the fence. */
  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const { violations, errors } = this.journal;
    const { name, database } = this.options;
    const crashes = (): readonly string[] => this.#group?.crashes ?? [];
    const isMet = await within(HANG_TIMEOUT_MS, () => violations.length + crashes().length > 0 || condition());
    expectNoViolation(crashes());
    if (violations.length > 0) throw new Error(`${name} on ${database.name}: ${violations.join("\n")}`);
    if (isMet) return;
    const details = [...errors.slice(-10), this.#group?.logs() ?? ""].join("\n");
    throw new Error(`${name} on ${database.name} timed out waiting for ${what}\n${details}`);
  }

  /** Waits until the group has all its members and voters, so that it survives the loss of any pod. */
  async untilWhole(): Promise<void> {
    const group = this.#group;
    if (group === null) return;
    const voters = group.names.length < 5 ? 3 : 5;
    await this.until(`a group with ${voters} voters`, async () => {
      const views = await Promise.all(group.members.map((member) => member.cluster().catch(() => null)));
      const leader = views.find((view) => view !== null && view.holder === view.self) ?? null;
      if (leader?.members.length !== group.names.length || leader.commitIndex !== leader.lastIndex) return false;
      return leader.members.filter(({ voter, connected }) => voter && connected).length === voters;
    });
  }

  /** Compares the ledger with the deposits that were acknowledged before the call. Workers may keep running. */
  async audit(): Promise<Audit> {
    const { name, database } = this.options;
    const acknowledged = [...this.journal.acknowledged];
    const ids = new Set((await database.server.query(`SELECT id FROM ${name}`)).split("\n").map(Number));
    let lost = acknowledged.filter((id) => !ids.has(id)).length;
    for (const ledger of this.#ledgers) {
      lost += Number(await database.server.query(`SELECT COUNT(*) - COALESCE(MAX(balance), 0) FROM ${ledger}`));
    }
    return { acknowledged: acknowledged.length, lost };
  }

  async close(): Promise<void> {
    await Promise.all(this.pods.map(({ worker }) => worker.kill()));
    await this.#group?.stop();
    for (const cable of this.#cables) cable.close();
  }

  /** A transfer also counts its withdrawal in a second ledger, which has a lock of its own. */
  get #ledgers(): readonly string[] {
    const { name, workers } = this.options;
    return workers === "frameworks" ? [name, `${name}_savings`] : [name];
  }

  async #openCable(port: number): Promise<Cable> {
    const cable = await Cable.open(port);
    this.#cables.push(cable);
    return cable;
  }

  /** Returns the cables between each pod and its peers. */
  async #startGroup(): Promise<Map<string, Cable[]>> {
    const environments = new Map<string, Record<string, string>>();
    const { programs, hasDefaults = false } = this.options;
    const group = await LocalGroup.create({
      size: programs.length,
      secure: hasDefaults,
      defaultTiming: hasDefaults,
      env: (name) => ({ ...(hasDefaults ? {} : SHORT_LEASE), ...environments.get(name) }),
    });
    this.#group = group;
    const members = await Promise.all(
      group.names.map(async (name) => ({ name, api: await reservePort(), peers: await reservePort() })),
    );
    const cables = new Map<string, Cable[]>(group.names.map((name) => [name, []]));
    for (const from of members) {
      const redirects: Record<string, number> = {};
      for (const to of members.filter((member) => member !== from)) {
        const cable = await this.#openCable(to.peers);
        redirects[`127.0.0.1:${to.peers}`] = cable.port;
        for (const { name } of [from, to]) cables.get(name)?.push(cable);
      }
      const file = join(group.directory, `${from.name}.cables`);
      writeFileSync(file, JSON.stringify(redirects));
      environments.set(from.name, {
        ...redirectEnv(file),
        TENURE_HTTP_PORT: String(from.api),
        TENURE_PEER_PORT: String(from.peers),
      });
    }
    await Promise.all(group.names.map((name) => group.startMember(name)));
    await this.untilWhole();
    return cables;
  }
}

const reservedPorts = new Set<number>();

/** A sidecar's ports are free while it is down, and no other bank may take them. */
async function reservePort(): Promise<number> {
  const port = await freePort();
  if (reservedPorts.has(port)) return reservePort();
  reservedPorts.add(port);
  return port;
}
