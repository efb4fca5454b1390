/** Builds the worker of each language, with its database drivers. */
import { execFile } from "node:child_process";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { compileJava } from "../clients/languages.ts";
import { installPython, PSYCOPG, pythonWith } from "../process/support/python-packages.ts";

export interface Program {
  readonly language: string;
  readonly command: readonly string[];
}

export interface Programs {
  readonly all: readonly Program[];
  readonly python: Program;
}

const PYTHON_DRIVERS = [...PSYCOPG, "pymysql==1.2.4"];
const JDBC_DRIVERS = ["org.postgresql:postgresql:42.7.7", "org.mariadb.jdbc:mariadb-java-client:3.5.3"];
const COPY_ARTIFACT = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy";

const run = promisify(execFile);
const pathOf = (file: string): string => join(import.meta.dirname, file);

export async function buildPrograms(directory: string): Promise<Programs> {
  const [python, go, java] = await Promise.all([buildPython(), buildGo(directory), buildJava(directory)]);
  const typescript = { language: "TypeScript", command: [process.execPath, pathOf("worker.ts")] };
  return { all: [python, go, java, typescript], python };
}

async function buildPython(): Promise<Program> {
  const failure = await installPython(PYTHON_DRIVERS);
  if (failure !== null) throw new Error(`the Python worker ${failure}`);
  return { language: "Python", command: [pythonWith(PYTHON_DRIVERS), pathOf("worker.py")] };
}

async function buildGo(directory: string): Promise<Program> {
  const program = join(directory, "worker");
  await run("go", ["build", "-buildvcs=false", "-o", program, "."], { cwd: pathOf("go") });
  return { language: "Go", command: [program] };
}

async function buildJava(directory: string): Promise<Program> {
  for (const artifact of JDBC_DRIVERS) {
    const options = [`-Dartifact=${artifact}`, `-DoutputDirectory=${directory}`];
    await run("mvn", ["-B", "-q", COPY_ARTIFACT, ...options], { cwd: directory });
  }
  const command = compileJava(directory, "BankWorker");
  const classPath = [directory, join(directory, "*")].join(delimiter);
  return { language: "Java", command: command.with(command.indexOf("-cp") + 1, classPath) };
}
