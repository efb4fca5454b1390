/** Builds the worker of each language, with its database drivers, and the workers that call the SQL function. */
import { execFile } from "node:child_process";
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { compileLibrary, compileProgram, downloadJars } from "../clients/java.ts";
import { driverPath } from "../clients/languages.ts";
import { DATABASE_PACKAGES, installPython, pythonWith } from "../process/support/python-packages.ts";
import { type Released, unpackClients } from "../support/released.ts";

export interface Program {
  readonly language: string;
  readonly command: readonly string[];
}

export interface Programs {
  /** One worker for the fence of each library. */
  readonly all: readonly Program[];
  readonly python: Program;
  /** These call `tenure_fence` in the transactions of a framework. They work only in a bank named `billing`. */
  readonly frameworks: readonly Program[];
  readonly poller: Program;
  /** These use the libraries of earlier releases. */
  readonly released: readonly Program[];
}

const JAVA_PACKAGES = [
  "org.postgresql:postgresql:42.7.7",
  "org.mariadb.jdbc:mariadb-java-client:3.5.3",
  "org.hibernate.orm:hibernate-core:7.1.8.Final",
];
const DRIZZLE = "drizzle-orm@0.45.4";

const run = promisify(execFile);
const pathOf = (file: string): string => join(import.meta.dirname, file);

export async function buildPrograms(directory: string): Promise<Programs> {
  const [[python, django], [go, pgx], [java, jpa], drizzle] = await Promise.all([
    buildPython(),
    buildGo(directory),
    buildJava(),
    buildDrizzle(join(directory, "drizzle")),
  ]);
  const typescript = { language: "TypeScript", command: [process.execPath, pathOf("worker.ts")] };
  const poller = { language: "poller", command: [process.execPath, pathOf("stacks/poller.ts")] };
  const released = [withRelease(python, "0.8.0", directory), withRelease(typescript, "0.9.0", directory)];
  return { all: [python, go, java, typescript], python, frameworks: [django, pgx, jpa, drizzle], poller, released };
}

/** Copies the worker's script beside the libraries of a release, which it then imports by their relative path. */
function withRelease({ language, command }: Program, version: Released, directory: string): Program {
  const root = join(directory, version);
  const scripts = join(root, "test", "bank");
  cpSync(import.meta.dirname, scripts, { recursive: true });
  unpackClients(version, root);
  symlinkSync(pathOf("../../node_modules"), join(root, "node_modules"));
  writeFileSync(join(root, "package.json"), '{"type":"module"}');
  return {
    language: `${language} ${version}`,
    command: command.map((part) => part.replace(import.meta.dirname, scripts)),
  };
}

async function buildPython(): Promise<readonly [Program, Program]> {
  const failure = await installPython(DATABASE_PACKAGES);
  if (failure !== null) throw new Error(`the Python worker ${failure}`);
  const python = pythonWith(DATABASE_PACKAGES);
  return [
    { language: "Python", command: [python, pathOf("worker.py")] },
    { language: "Django", command: [python, pathOf("stacks/django_worker.py")] },
  ];
}

async function buildGo(directory: string): Promise<readonly [Program, Program]> {
  await run("go", ["build", "-buildvcs=false", "-o", directory, "./..."], { cwd: pathOf("go") });
  return [
    { language: "Go", command: [join(directory, "bank")] },
    { language: "pgx", command: [join(directory, "pgx")] },
  ];
}

async function buildJava(): Promise<readonly [Program, Program]> {
  const classPath = [await downloadJars(JAVA_PACKAGES), ...compileLibrary()];
  return [
    { language: "Java", command: compileProgram(driverPath("BankWorker.java"), classPath) },
    { language: "JPA", command: compileProgram(pathOf("stacks/JpaWorker.java"), classPath) },
  ];
}

async function buildDrizzle(directory: string): Promise<Program> {
  mkdirSync(directory);
  await run("npm", ["install", "--silent", "--prefer-offline", "--no-audit", "--prefix=.", DRIZZLE], {
    cwd: directory,
  });
  symlinkSync(pathOf("../../node_modules/pg"), join(directory, "node_modules", "pg"));
  const command = [process.execPath, pathOf("stacks/drizzle-worker.mjs"), join(directory, "package.json")];
  return { language: "Drizzle", command };
}
