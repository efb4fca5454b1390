/**
 * The scheduler examples. Each installs its scheduler from its language's package registry, as a user would. The tests
 * run copies that are due every PERIOD_MS and have distinct job names, so that all of them can share one group.
 */
import { execFile, execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { HANG_TIMEOUT_MS } from "../../support/timeout.ts";
import { installPython, pythonWith } from "../../../scripts/python.ts";
import { WORKER_PACKAGES } from "./python-packages.ts";

const ROOT = join(import.meta.dirname, "..", "..", "..");
const EXAMPLES = join(ROOT, "examples");
const run = promisify(execFile);

const PERIOD_SECONDS = Number(process.env["PERIOD_SECONDS"] ?? 1);
if (!Number.isInteger(PERIOD_SECONDS) || PERIOD_SECONDS < 1 || 30 % PERIOD_SECONDS !== 0) {
  throw new Error("PERIOD_SECONDS must be a divisor of 30, so that a cron expression can space the runs evenly");
}
export const PERIOD_MS = PERIOD_SECONDS * 1_000;
const CRON_SECONDS = `*/${PERIOD_SECONDS}`;

type Edits = Readonly<Record<string, string>>;

export interface SchedulerExample {
  readonly name: string;
  /** The executables that must be installed. */
  readonly needs: readonly string[];
  /** Whether the job logs its due time instead of the current time. */
  readonly logsDueTime?: true;
  /** The edits that make the job sleep for 15 s after its log line, and then log "finished". */
  readonly slowJob?: Edits;
  /** Installs the dependencies. Returns why that failed, or null on success. */
  install(directory: string, edits?: Edits): Promise<string | null>;
  /** Prepares the example in this directory, and returns the command that starts it. */
  command(directory: string, edits?: Edits): readonly string[];
}

const GOCRON = "github.com/go-co-op/gocron/v2";
const NODE_CRON = "node-cron@4.7.0";
const NEST = ["@nestjs/common@12.9.0", "@nestjs/core@12.9.0", "@nestjs/schedule@12.0.5"];

export const SCHEDULER_EXAMPLES: readonly SchedulerExample[] = [
  {
    name: "gocron",
    needs: ["go"],
    slowJob: { 'the report")': 'the report"); time.Sleep(15 * time.Second); fmt.Println("finished")' },
    install: () => tryInstall(GOCRON, "go", ["mod", "download", GOCRON], join(EXAMPLES, "gocron")),
    command: (directory, edits) => {
      const program = join(directory, "jobs");
      const source = join(directory, "examples", "gocron");
      cpSync(join(EXAMPLES, "gocron"), source, { recursive: true });
      symlinkSync(join(ROOT, "clients"), join(directory, "clients"));
      edit(join(source, "main.go"), { "*/2": CRON_SECONDS, '"report"': '"gocron"', ...edits });
      execFileSync("go", ["build", "-trimpath", "-o", program, "."], { cwd: source });
      return [program];
    },
  },
  {
    name: "node-cron",
    needs: ["npm"],
    logsDueTime: true,
    slowJob: {
      'the report");': 'the report") ?? new Promise((end) => setTimeout(end, 15_000, "finished")).then(console.log);',
    },
    install: (directory) => tryInstall(NODE_CRON, "npm", ["install", "--silent", "--prefix=.", NODE_CRON], directory),
    command: (directory, edits) => {
      // Copy the example next to its dependency, and link the client at the path that the example imports.
      mkdirSync(join(directory, "examples"));
      cpSync(join(EXAMPLES, "typescript"), join(directory, "examples", "typescript"), { recursive: true });
      symlinkSync(join(ROOT, "clients"), join(directory, "clients"));
      const program = join(directory, "examples", "typescript", "cron.mjs");
      edit(program, { "*/2": CRON_SECONDS, '"report"': '"node-cron"', ...edits });
      return [process.execPath, program];
    },
  },
  {
    name: "Spring and ShedLock",
    needs: ["javac", "mvn"],
    slowJob: {
      "report() {": "report() throws InterruptedException {",
      "token());": 'token()); Thread.sleep(15_000); System.out.println("finished");',
    },
    install: async (directory, edits) => {
      // Build the client together with the example, because it is not published to a repository.
      for (const part of ["clients", "examples"]) {
        cpSync(join(ROOT, part, "java"), join(directory, part), { recursive: true });
      }
      edit(join(directory, "examples/src/main/java/jobs/Jobs.java"), {
        "*/2": CRON_SECONDS,
        '"report"': '"spring"',
        ...edits,
      });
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
      return tryInstall("Java 25", "java", unpack, directory);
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
    install: () => installPython(WORKER_PACKAGES),
    command: (directory) => {
      // Install the client, because Celery finds the scheduler through its entry point. Use a copy, because pip builds
      // in the source tree.
      const client = join(directory, "client");
      cpSync(join(ROOT, "clients", "python"), client, { recursive: true });
      const pip = ["-m", "pip", "install", "--quiet", "--no-deps", "--no-build-isolation", `--target=${directory}`];
      execFileSync(pythonWith(WORKER_PACKAGES), [...pip, client]);
      cpSync(join(EXAMPLES, "python", "beat.py"), join(directory, "beat.py"));
      edit(join(directory, "beat.py"), {
        '"schedule": 2': `"schedule": ${PERIOD_SECONDS}`,
        // Otherwise Celery schedules a cleanup task at 04:00, which would count as a start of the job.
        'Celery("beat")': 'Celery("beat")\napp.conf.result_expires = None',
      });
      const path = `PYTHONPATH=${directory}`;
      const beat = ["-m", "celery", "-A", "beat", "beat", "-S", "tenure", "-l", "info", "--pidfile="];
      return ["env", "CELERY_BROKER_URL=memory://", path, pythonWith(WORKER_PACKAGES), ...beat];
    },
  },
  {
    name: "APScheduler",
    needs: ["python3"],
    slowJob: { "flush=True)": 'flush=True); __import__("time").sleep(15); print("finished", flush=True)' },
    install: () => installPython(WORKER_PACKAGES),
    command: (directory, edits) => {
      const program = join(directory, "scheduler.py");
      cpSync(join(EXAMPLES, "python", "scheduler.py"), program);
      edit(program, { "*/2": CRON_SECONDS, '"report"': '"apscheduler"', ...edits });
      const path = `PYTHONPATH=${join(ROOT, "clients", "python", "src")}`;
      return ["env", path, pythonWith(WORKER_PACKAGES), program];
    },
  },
];

export function installNest(directory: string): Promise<string | null> {
  return tryInstall("NestJS", "npm", ["install", "--silent", "--prefix=.", ...NEST], directory);
}

function edit(file: string, replacements: Edits): void {
  let text = readFileSync(file, "utf8");
  for (const [from, to] of Object.entries(replacements)) {
    if (!text.includes(from)) throw new Error(`${file} no longer contains ${from}`);
    text = text.replace(from, to);
  }
  writeFileSync(file, text);
}

/** Runs an installation command. Returns a skip reason if it fails, or null on success. */
async function tryInstall(what: string, program: string, args: readonly string[], cwd: string): Promise<string | null> {
  try {
    await run(program, args, { cwd, timeout: HANG_TIMEOUT_MS });
    return null;
  } catch (error) {
    return `needs ${what} (${String(error).split("\n")[0]})`;
  }
}
