/** A private PgBouncer in transaction mode, in front of a test's PostgreSQL server. */
import { spawn, spawnSync } from "node:child_process";
import { chmod, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";
import { HANG_TIMEOUT_MS } from "../../support/timeout.ts";
import { freePort } from "./free-port.ts";
import { type Postgres, serverUser } from "./postgres.ts";

/** Debian installs the program in a directory that only root has on PATH. */
const ENV = { ...process.env, PATH: `${process.env["PATH"]}:/usr/sbin` };

export interface PgBouncer {
  readonly port: number;
  readonly url: string;
  stop(): Promise<void>;
}

/** Returns why PgBouncer is unavailable, or null if it is installed. */
export function missingPgBouncer(): string | null {
  return spawnSync("pgbouncer", ["--version"], { env: ENV }).status === 0
    ? null
    : "needs PgBouncer (Debian: pgbouncer)";
}

function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1");
    socket.once("error", () => resolve(false));
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
  });
}

/**
 * A client's next transaction usually gets the same server connection, but not always. The connection is therefore
 * reset after each transaction, so that code that relies on session state fails every time.
 */
export async function startPgBouncer(postgres: Postgres, { resets = true, size = 20 } = {}): Promise<PgBouncer> {
  const directory = await createTemporaryDirectory();
  const port = await freePort();
  const configuration = [
    "[databases]",
    `postgres = host=127.0.0.1 port=${postgres.port} user=postgres`,
    "[pgbouncer]",
    "listen_addr = 127.0.0.1",
    `listen_port = ${port}`,
    "unix_socket_dir =",
    "auth_type = any",
    "pool_mode = transaction",
    `default_pool_size = ${size}`,
    `server_reset_query_always = ${resets ? 1 : 0}`,
    // The JDBC driver sends this parameter.
    "ignore_startup_parameters = extra_float_digits",
    // A slow machine could reach the defaults of these limits.
    ...["server_connect", "client_login", "query_wait"].map((name) => `${name}_timeout = ${HANG_TIMEOUT_MS / 1_000}`),
  ];
  const file = join(directory.path, "pgbouncer.ini");
  await writeFile(file, `${configuration.join("\n")}\n`);
  await chmod(directory.path, 0o755);
  const server = spawn("pgbouncer", [file], { ...serverUser(), env: ENV, cwd: directory.path, stdio: "ignore" });
  const ended = new Promise((resolve) => void server.once("close", resolve));
  const kill = (): void => void server.kill("SIGKILL");
  process.once("exit", kill);
  const stop = async (): Promise<void> => {
    kill();
    await ended;
    process.off("exit", kill);
    await directory.remove();
  };
  const endMs = performance.now() + HANG_TIMEOUT_MS;
  for (; performance.now() < endMs && server.exitCode === null; await delay(50)) {
    if (await isListening(port)) return { port, url: `postgresql://postgres@127.0.0.1:${port}/postgres`, stop };
  }
  const { exitCode } = server;
  await stop();
  throw new Error(exitCode === null ? "PgBouncer did not start" : `PgBouncer exited with status ${exitCode}`);
}
