/** A private MariaDB server for a test, in a temporary directory and on a loopback port. */
import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { readFile } from "node:fs/promises";
import { userInfo } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../support/temporary-directory.ts";
import { HANG_TIMEOUT_MS } from "../../support/timeout.ts";
import { freePort } from "./free-port.ts";

const run = promisify(execFile);
/** Debian installs the server in a directory that only root has on PATH. */
const ENV = { ...process.env, PATH: `${process.env["PATH"]}:/usr/sbin`, LC_ALL: "C" };
/** Small files and no syncs make the server start quickly. */
const SETTINGS = ["--skip-name-resolve", "--innodb-buffer-pool-size=32M", "--innodb-flush-log-at-trx-commit=0"];

/** What differs between MariaDB and MySQL. */
interface Flavor {
  readonly install: readonly [program: string, ...options: string[]];
  readonly server: string;
  readonly settings: readonly string[];
}

let flavor: Flavor = {
  install: ["mariadb-install-db", "--auth-root-authentication-method=normal", "--skip-test-db"],
  server: "mariadbd",
  settings: ["--innodb-log-file-size=8M", "--debug-no-sync"],
};
/** A slow machine could reach the defaults of these limits. */
const TIMEOUTS = ["connect_timeout", "net_read_timeout", "innodb_lock_wait_timeout"].map(
  (name) => `${name}=${HANG_TIMEOUT_MS / 1_000}`,
);

/** Returns why MariaDB is unavailable, or null if it is installed. */
export function missingMariaDb(): string | null {
  const exists = ["mariadbd", "mariadb"].every((name) => spawnSync(name, ["--version"], { env: ENV }).status === 0);
  return exists ? null : "needs MariaDB (Debian: mariadb-server)";
}

export class MariaDb {
  readonly host = "127.0.0.1";
  readonly port: number;
  /** This user has every privilege and no password. */
  readonly user = "root";
  readonly database = "test";
  readonly #directory: TemporaryDirectory;
  readonly #server: ChildProcess;
  readonly #ended: Promise<unknown>;

  private constructor(directory: TemporaryDirectory, server: ChildProcess, port: number) {
    this.#directory = directory;
    this.#server = server;
    this.#ended = new Promise((resolve) => void server.once("close", resolve));
    this.port = port;
  }

  /** Starts MySQL instead for the rest of the process, so the calling test file must not share its process. */
  static useMySqlIn(directory: string): void {
    const server = join(directory, "mysqld");
    const settings = ["--innodb-redo-log-capacity=8M", "--skip-log-bin", "--loose-mysqlx=OFF"];
    flavor = { install: [server, "--initialize-insecure"], server, settings };
  }

  /** @param settings such as `innodb_lock_wait_timeout=5` */
  static async start(...settings: readonly string[]): Promise<MariaDb> {
    const directory = await createTemporaryDirectory();
    const { path } = directory;
    const options = { env: ENV, cwd: path };
    // Servers that share a temporary directory delete each other's temporary tables when they start.
    const common = ["--no-defaults", `--datadir=${path}/data`, `--tmpdir=${path}`, ...SETTINGS, ...flavor.settings];
    const [installer, ...installation] = flavor.install;
    await run(installer, [...common, ...installation], options);
    const port = await freePort();
    const own = [`user=${userInfo().username}`, "bind-address=127.0.0.1", `port=${port}`, `socket=${path}/socket`];
    const all = [...own, `log-error=${path}/server.err`, "character-set-server=utf8mb4", ...TIMEOUTS, ...settings];
    const server = spawn(flavor.server, [...common, ...all.map((each) => `--${each}`)], {
      ...options,
      stdio: "ignore",
    });
    const mariaDb = new MariaDb(directory, server, port);
    process.once("exit", mariaDb.#kill);
    const account = `${mariaDb.user}@'${mariaDb.host}'`;
    const create =
      `CREATE USER IF NOT EXISTS ${account}; GRANT ALL ON *.* TO ${account}; ` +
      `CREATE DATABASE IF NOT EXISTS ${mariaDb.database}; SELECT 1`;
    const endMs = performance.now() + HANG_TIMEOUT_MS;
    for (; performance.now() < endMs && server.exitCode === null; await delay(50)) {
      if (await mariaDb.#execute(create).catch(() => null)) return mariaDb;
    }
    const log = await readFile(join(path, "server.err"), "utf8").catch(() => "");
    const hasExited = server.exitCode !== null;
    await mariaDb.stop();
    throw new Error(`MariaDB ${hasExited ? "exited" : "did not start"}:\n${log}`);
  }

  get url(): string {
    return `mysql://${this.user}@${this.host}:${this.port}/${this.database}`;
  }

  /** Returns one line per row, with the columns separated by "|". */
  async query(sql: string): Promise<string> {
    return this.#execute(sql, `--database=${this.database}`);
  }

  async stop(): Promise<void> {
    this.#kill();
    await this.#ended;
    process.off("exit", this.#kill);
    await this.#directory.remove();
  }

  async #execute(sql: string, ...options: readonly string[]): Promise<string> {
    const connection = ["--protocol=socket", `--socket=${this.#directory.path}/socket`, `--user=${this.user}`];
    const args = ["--no-defaults", ...connection, "--batch", "--skip-column-names", ...options, `--execute=${sql}`];
    const { stdout } = await run("mariadb", args, { env: ENV });
    return stdout.replaceAll("\t", "|").trim();
  }

  readonly #kill = (): void => void this.#server.kill("SIGKILL");
}
