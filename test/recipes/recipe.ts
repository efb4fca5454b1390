/** The interface of a recipe, and the means to install and start third-party programs. */
import { execFileSync } from "node:child_process";
import { existsSync, globSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Singleton } from "../support/singletons.ts";
import { HANG_TIMEOUT_MS, waitFor } from "../support/timeout.ts";

export const PROGRAMS = join(import.meta.dirname, "..", "..", ".cache", "recipes");
export const DATABASE_URL = "postgresql+psycopg2://postgres@127.0.0.1/postgres";

export type Environment = Readonly<Record<string, string>>;

export interface Recipe {
  /** Runs with access to the network. */
  install(): void;
  /** Starts the services that the program depends on. */
  prepare(directory: string): Promise<Application>;
}

export interface Application {
  /** The arguments of tenure-run. */
  readonly args: readonly string[];
  readonly env: Environment;
  /** Waits until the program has done new work, which is requested from the pod at `address`. */
  work(address: string): Promise<void>;
  /** Whether `work` runs continuously during a transfer, in which it must not fail. */
  readonly isServer?: true;
  /** A fault that the program must survive without a restart. */
  readonly outage?: { readonly title: string; run(): Promise<void> };
  /** Throws if work was lost, and otherwise returns a summary. */
  verify(): string;
}

export function execute([program = "", ...args]: readonly string[], env: Environment = {}): string {
  return execFileSync(program, args, { encoding: "utf8", env: { ...process.env, ...env }, stdio: "pipe" });
}

/** Starts a program without tenure-run. */
export const startService = (command: readonly string[], env: Environment = {}): Singleton =>
  new Singleton(command, "", env);

export const probe = (kind: string, fields: object): string => `--${kind}-probe=${JSON.stringify(fields)}`;

export function writeFile(directory: string, name: string, text: string): string {
  writeFileSync(join(directory, name), text);
  return join(directory, name);
}

/** Installs packages in the virtual environment `PROGRAMS/name`. */
export function installPython(name: string, packages: readonly string[], python = "python3"): void {
  const directory = join(PROGRAMS, name);
  if (!existsSync(directory)) execute([python, "-m", "venv", directory]);
  execute([join(directory, "bin", "pip"), "install", "--no-compile", "psycopg2-binary==2.9.13", ...packages]);
}

/** Starts Debian's PostgreSQL at DATABASE_URL, and returns a function that runs a query. */
export async function startPostgres(directory: string): Promise<(query: string) => readonly string[]> {
  const [bin] = globSync("/usr/lib/postgresql/*/bin");
  if (bin === undefined) throw new Error("PostgreSQL is missing: run apt-get install postgresql");
  const data = join(directory, "postgres");
  const asUser = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"];
  execute(["chmod", "755", directory]);
  execute(["install", "-d", "-o", "postgres", data]);
  execute([...asUser, join(bin, "initdb"), "--no-sync", "--auth=trust", "--encoding=UTF8", data]);
  startService([...asUser, join(bin, "postgres"), "-D", data, "-h", "127.0.0.1", "-k", "", "-c", "fsync=off"]);
  const query = (text: string): readonly string[] =>
    execute([join(bin, "psql"), "-h", "127.0.0.1", "-U", "postgres", "-Atc", text]).split("\n");
  await waitFor(() => query("select 1"), HANG_TIMEOUT_MS, 500);
  return query;
}
