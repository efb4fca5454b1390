/** A private PostgreSQL server for a test, in a temporary directory and on a loopback port. */
import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chownSync, globSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../support/temporary-directory.ts";
import { HANG_TIMEOUT_MS } from "../../support/timeout.ts";
import { freePort } from "./free-port.ts";

const run = promisify(execFile);
/** Debian installs the PostgreSQL binaries outside PATH. Its `psql` on PATH is a wrapper that starts slowly. */
const PROGRAMS = globSync("/usr/lib/postgresql/*/bin").toSorted().slice(-1);
const ENV = { ...process.env, PATH: [...PROGRAMS, process.env["PATH"]].join(":"), LC_ALL: "C" };

/** PostgreSQL and PgBouncer refuse to run as root. */
export function serverUser(): { readonly uid?: number; readonly gid?: number } {
  if (process.getuid?.() !== 0) return {};
  const idOf = (option: string): number => Number(spawnSync("id", [option, "nobody"]).stdout.toString());
  return { uid: idOf("-u"), gid: idOf("-g") };
}

/** Returns why PostgreSQL is unavailable, or null if it is installed. */
export function missingPostgres(): string | null {
  const exists = ["initdb", "postgres", "psql"].every(
    (name) => spawnSync(name, ["--version"], { env: ENV }).status === 0,
  );
  return exists ? null : "needs PostgreSQL (Debian: postgresql)";
}

export class Postgres {
  /** A libpq connection string. */
  readonly connectionString: string;
  readonly port: number;
  readonly url: string;
  readonly #directory: TemporaryDirectory;
  readonly #server: ChildProcess;
  readonly #ended: Promise<unknown>;

  private constructor(directory: TemporaryDirectory, server: ChildProcess, port: number) {
    this.#directory = directory;
    this.#server = server;
    this.#ended = new Promise((resolve) => void server.once("close", resolve));
    this.connectionString = `host=${directory.path} port=${port} user=postgres`;
    this.port = port;
    this.url = `postgresql://postgres@127.0.0.1:${port}/postgres`;
  }

  /** Selects another version for the rest of the process, so the calling test file must not share its process. */
  static useProgramsIn(directory: string): void {
    ENV.PATH = `${directory}:${ENV.PATH}`;
  }

  /** The environment in which programs such as `pg_dump` have the version of the server. */
  static get env(): NodeJS.ProcessEnv {
    return ENV;
  }

  /** @param settings such as `work_mem=1MB` */
  static async start(...settings: readonly string[]): Promise<Postgres> {
    const directory = await createTemporaryDirectory();
    const { path } = directory;
    const options = { ...serverUser(), env: ENV, cwd: path };
    if (options.uid !== undefined) chownSync(path, options.uid, options.gid ?? options.uid);
    await run(
      "initdb",
      ["--pgdata=data", "--username=postgres", "--auth=trust", "--encoding=UTF8", "--no-sync"],
      options,
    );
    const port = await freePort();
    const addresses = ["listen_addresses=127.0.0.1", `port=${port}`, `unix_socket_directories=${path}`];
    const all = [...addresses, "fsync=off", `authentication_timeout=${HANG_TIMEOUT_MS / 1_000}`, ...settings];
    const server = spawn("postgres", ["-D", "data", ...all.flatMap((each) => ["-c", each])], {
      ...options,
      stdio: "ignore",
    });
    const postgres = new Postgres(directory, server, port);
    process.once("exit", postgres.#kill);
    const endMs = performance.now() + HANG_TIMEOUT_MS;
    for (; performance.now() < endMs && server.exitCode === null; await delay(50)) {
      if (await postgres.query("SELECT 1").catch(() => null)) return postgres;
    }
    const { exitCode } = server;
    await postgres.stop();
    throw new Error(exitCode === null ? "PostgreSQL did not start" : `PostgreSQL exited with status ${exitCode}`);
  }

  /** Returns one line per row, with the columns separated by "|". */
  async query(sql: string): Promise<string> {
    const { stdout } = await run("psql", ["-XAtq", "-vON_ERROR_STOP=1", "-c", sql, this.connectionString], {
      env: ENV,
    });
    return stdout.trim();
  }

  /** Blocks writes to this table until the returned function is called. */
  async block(table: string): Promise<() => void> {
    const session = spawn("psql", ["-XAtq", this.connectionString], { env: ENV, stdio: ["pipe", "pipe", "ignore"] });
    // This session stays idle in its transaction on purpose.
    session.stdin.write("SET idle_in_transaction_session_timeout = 0;\n");
    session.stdin.write(`BEGIN; LOCK TABLE ${table} IN SHARE MODE; SELECT 1;\n`);
    await once(session.stdout, "data");
    return () => void session.stdin.end();
  }

  async stop(): Promise<void> {
    this.#kill();
    await this.#ended;
    process.off("exit", this.#kill);
    await this.#directory.remove();
  }

  /** SIGQUIT also terminates the server's child processes. */
  readonly #kill = (): void => void this.#server.kill("SIGQUIT");
}
