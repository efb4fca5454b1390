/** The scheduler examples. Each installs its scheduler from its language's package registry, as a user would. */
import { execFile, execFileSync } from "node:child_process";
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { INSTALL_TIMEOUT_MS, installPython, pythonWith } from "./python-packages.ts";

const ROOT = join(import.meta.dirname, "..", "..", "..");
const EXAMPLES = join(ROOT, "examples");
const run = promisify(execFile);

export interface SchedulerExample {
  readonly name: string;
  /** The executables that must be installed. */
  readonly needs: readonly string[];
  /** Installs the dependencies. Returns why that failed, or null on success. */
  install(directory: string): Promise<string | null>;
  /** Prepares the example in this directory, and returns the command that starts it. */
  command(directory: string): readonly string[];
}

const GOCRON = "github.com/go-co-op/gocron/v2";
const NODE_CRON = "node-cron@4.6.0";
const CELERY = ["celery==5.7.0", "setuptools==84.2.1"];
const APSCHEDULER = ["apscheduler==3.11.4"];

export const SCHEDULER_EXAMPLES: readonly SchedulerExample[] = [
  {
    name: "gocron",
    needs: ["go"],
    install: () => tryInstall(GOCRON, "go", ["mod", "download", GOCRON], join(EXAMPLES, "gocron")),
    command: (directory) => {
      const program = join(directory, "jobs");
      execFileSync("go", ["build", "-o", program, "."], { cwd: join(EXAMPLES, "gocron") });
      return [program];
    },
  },
  {
    name: "node-cron",
    needs: ["npm"],
    install: (directory) => tryInstall(NODE_CRON, "npm", ["install", "--silent", "--prefix=.", NODE_CRON], directory),
    command: (directory) => {
      // Copy the example next to its dependency, and link the client at the path that the example imports.
      mkdirSync(join(directory, "examples"));
      cpSync(join(EXAMPLES, "typescript"), join(directory, "examples", "typescript"), { recursive: true });
      symlinkSync(join(ROOT, "clients"), join(directory, "clients"));
      return [process.execPath, join(directory, "examples", "typescript", "cron.mjs")];
    },
  },
  {
    name: "Spring and ShedLock",
    needs: ["javac", "mvn"],
    install: async (directory) => {
      // Build the client together with the example, because it is not published to a repository.
      for (const part of ["clients", "examples"]) {
        cpSync(join(ROOT, part, "java"), join(directory, part), { recursive: true });
      }
      const modules = ["clients", "examples"].map((path) => `<module>${path}</module>`);
      writeFileSync(
        join(directory, "pom.xml"),
        `<project><modelVersion>4.0.0</modelVersion>
<groupId>app</groupId><artifactId>app</artifactId><version>1</version>
<packaging>pom</packaging><modules>${modules.join("")}</modules></project>`,
      );
      const why = await tryInstall("Spring Boot", "mvn", ["--batch-mode", "--quiet", "package"], directory);
      if (why !== null) return why;
      // The unpacked application starts in half the time.
      const unpack = ["-Djarmode=tools", "-jar", "examples/target/jobs-1.jar", "extract", "--destination", "jobs"];
      return tryInstall("Java 17", "java", unpack, directory);
    },
    command: (directory) => [
      "java",
      "-XX:TieredStopAtLevel=1",
      "-XX:+UseSerialGC",
      "-jar",
      `${directory}/jobs/jobs-1.jar`,
    ],
  },
  {
    name: "Celery beat",
    needs: ["python3"],
    install: () => installPython(CELERY),
    command: (directory) => {
      // Install the client, because Celery finds the scheduler through its entry point. Use a copy, because pip builds
      // in the source tree.
      const client = join(directory, "client");
      cpSync(join(ROOT, "clients", "python"), client, { recursive: true });
      const pip = ["-m", "pip", "install", "--quiet", "--no-deps", "--no-build-isolation", `--target=${directory}`];
      execFileSync(pythonWith(CELERY), [...pip, client]);
      const path = `PYTHONPATH=${directory}:${join(EXAMPLES, "python")}`;
      const beat = ["-m", "celery", "-A", "beat", "beat", "-S", "tenure", "-l", "info", "--pidfile="];
      return ["env", "CELERY_BROKER_URL=memory://", path, pythonWith(CELERY), ...beat];
    },
  },
  {
    name: "APScheduler",
    needs: ["python3"],
    install: () => installPython(APSCHEDULER),
    command: () => {
      const path = `PYTHONPATH=${join(ROOT, "clients", "python", "src")}`;
      return ["env", path, pythonWith(APSCHEDULER), join(EXAMPLES, "python", "scheduler.py")];
    },
  },
];

/** Runs an installation command. Returns a skip reason if it fails, or null on success. */
async function tryInstall(what: string, program: string, args: readonly string[], cwd: string): Promise<string | null> {
  try {
    await run(program, args, { cwd, timeout: INSTALL_TIMEOUT_MS });
    return null;
  } catch (error) {
    return `needs ${what} (${String(error).split("\n")[0]})`;
  }
}
