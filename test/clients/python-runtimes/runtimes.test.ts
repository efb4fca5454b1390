/** Runs a mutex, an election and a job against a real sidecar, in each runtime that the Python README lists. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, beforeEach, describe, expect, it, onTestFailed, onTestFinished } from "vitest";
import { installPython, pythonWith } from "../../../scripts/python.ts";
import { missingProgram } from "../../support/example-worker.ts";
import { LocalGroup } from "../../support/local-group.ts";
import { type Claim, violationsOf } from "../../support/oracle.ts";
import { checkSafetyAtEnd } from "../../support/safety.ts";
import { WAIT_TIMEOUT_MS, waitFor } from "../../support/timeout.ts";

const PACKAGES = [
  "celery==5.7.0",
  // gunicorn 25 is the last version with eventlet workers. test/process/multi-process runs a current one.
  "gunicorn==25.3.0",
  "uvicorn==0.59.1",
  "gevent==26.9.0",
  "eventlet==0.41.4",
  // This is uWSGI as an extension module. The uwsgi package needs libpython, which some installations of Python lack.
  "pyuwsgi==2.0.31",
];
const PYTHON = pythonWith(PACKAGES);
const SOURCES = join(import.meta.dirname, "..", "..", "..", "clients", "python", "src");
const SOCKET = "./http.sock";
const CALLS = 4;

interface Runtime {
  readonly name: string;
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** The number of processes that join the election. The default is 2. */
  readonly candidates?: number;
  /** Whether the program makes its calls without HTTP requests. */
  readonly callsItself?: boolean;
}

interface AppEvent {
  readonly seen: string;
  readonly pid: number;
  readonly token: number;
  readonly start: number;
  readonly end: number;
}

function gunicorn(worker: string, ...options: readonly string[]): Runtime {
  const common = [`--bind=unix:${SOCKET}`, "--workers=2", "--no-control-socket", "--config=python:gunicorn_conf"];
  return {
    name: ["gunicorn", worker, ...options].join(" "),
    command: [PYTHON, "-m", "gunicorn", ...common, `--worker-class=${worker}`, ...options, "wsgi"],
  };
}

function uwsgi(...options: readonly string[]): Runtime {
  const common = ["--master", "--processes=2", "--need-app", `--http-socket=${SOCKET}`, "--module=wsgi"];
  const program = [PYTHON, "-c", "import pyuwsgi; pyuwsgi.run()"];
  return { name: ["uWSGI", ...options].join(" "), command: [...program, ...common, ...options] };
}

function celery(pool: string): Runtime {
  const options = [`--pool=${pool}`, "--concurrency=2", "--without-gossip", "--without-mingle"];
  return {
    name: `Celery ${pool}`,
    command: [PYTHON, "-m", "celery", "--app=tasks", "worker", ...options],
    candidates: pool === "prefork" ? 2 : 1,
    callsItself: true,
  };
}

const script = (...args: readonly string[]): Runtime => ({ name: args.join(" "), command: [PYTHON, "-m", ...args] });

const RUNTIMES: readonly Runtime[] = [
  ...["sync", "gthread", "gevent", "eventlet"].flatMap((worker) => {
    const threads = worker === "gthread" ? ["--threads=2"] : [];
    return [gunicorn(worker, ...threads), gunicorn(worker, ...threads, "--preload")];
  }),
  { ...gunicorn("gevent", "--preload"), name: "gunicorn gevent, patched early", env: { PATCH: "in the master" } },
  uwsgi(),
  uwsgi("--threads=2", "--lazy-apps"),
  { ...script("uvicorn", `--uds=${SOCKET}`, "--workers=2", "asgi:application"), name: "uvicorn" },
  ...["prefork", "threads", "solo", "gevent", "eventlet"].map(celery),
];

function claimOf({ seen, pid, token, start, end }: AppEvent): Claim {
  return { name: `process ${pid} (${seen})`, token, fromMs: start * 1_000, untilMs: end * 1_000 };
}

/** A running program. It is killed with all its processes when the test ends. */
class Application {
  output = "";
  readonly #directory: string;

  constructor({ command: [program = "", ...args], env }: Runtime, group: LocalGroup) {
    const cwd = (this.#directory = mkdtempSync(join(group.directory, "python-")));
    writeFileSync(join(cwd, "events"), "");
    const variables = {
      PATH: process.env["PATH"],
      HOME: cwd,
      PYTHONPATH: `${import.meta.dirname}:${SOURCES}`,
      TENURE_URL: `http://127.0.0.1:${group.member("app-0").ports.api}`,
      EVENTS: join(cwd, "events"),
      LOCK_PREFIX: basename(cwd),
      CALLS: String(CALLS),
    };
    const child = spawn(program, args, {
      cwd,
      env: { ...variables, ...env },
      detached: true,
      stdio: ["ignore", "pipe", "pipe"],
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (text: string) => (this.output += text));
    }
    const closed = once(child, "close");
    onTestFailed(() => console.error(this.output));
    onTestFinished(async () => {
      if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, "SIGKILL");
      await closed;
    });
    checkSafetyAtEnd(() => [
      ...["locked", "led"].flatMap((kind) => violationsOf(this.events(kind).map((event) => claimOf(event)))),
      ...(this.events("ran").length > 1 ? ["the job ran more than once"] : []),
      ...(this.events("leading").length > 0 ? ["a worker has inherited the leadership of its master"] : []),
    ]);
  }

  events(...kinds: readonly string[]): readonly AppEvent[] {
    const lines = readFileSync(join(this.#directory, "events"), "utf8").split("\n").slice(0, -1);
    return lines.map((line) => JSON.parse(line) as AppEvent).filter(({ seen }) => kinds.includes(seen));
  }

  async until(count: number, ...kinds: readonly string[]): Promise<void> {
    await waitFor(() => expect(this.events(...kinds), kinds.join(" or ")).toHaveLength(count));
  }

  /** Sends one request as soon as the server listens, and returns the status of the response. */
  request(): Promise<number | undefined> {
    const options = { socketPath: join(this.#directory, SOCKET), agent: false };
    const send = (): Promise<number | undefined> =>
      new Promise((resolve, reject) => {
        const signal = AbortSignal.timeout(WAIT_TIMEOUT_MS);
        get({ ...options, signal }, (response) => resolve(response.resume().statusCode)).on("error", reject);
      });
    return waitFor(send);
  }
}

describe("the client for Python", () => {
  let group: LocalGroup;
  let skipReason: string | null = null;
  beforeAll(async () => {
    const missing = missingProgram(["python3"]);
    skipReason = missing === null ? await installPython(PACKAGES) : `needs ${missing}`;
    group = await LocalGroup.start({ size: 1, defaultTiming: true });
    return () => group.stop();
  });
  beforeEach((context) => context.skip(skipReason !== null, skipReason ?? ""));

  it.for(RUNTIMES)("runs a mutex, an election and a job under $name", async (runtime) => {
    const { candidates = 2, callsItself = false } = runtime;
    const application = new Application(runtime, group);
    const statuses = await Promise.all(Array.from({ length: callsItself ? 0 : CALLS }, () => application.request()));
    expect(statuses.filter((status) => status !== 204)).toEqual([]);
    await application.until(CALLS, "ran", "skipped");
    expect(application.events("ran")).toHaveLength(1);
    await application.until(candidates, "led");
    expect(new Set(application.events("led").map(({ pid }) => pid)).size).toBe(candidates);
    expect(application.output).not.toMatch(/Traceback|elect\(\)|sidecar/u);
  });

  it.for(["released", "denied"])("serves locks in new uWSGI workers after the master's lock was %s", async (ending) => {
    const env = { BUSY_LOCK: ending === "denied" ? "busy" : "" };
    const holder = group.member("app-0");
    const hold = setInterval(() => void holder.request("PUT", "/locks/busy/leader?client=a").catch(() => null), 500);
    onTestFinished(() => clearInterval(hold));
    await waitFor(async () => expect((await holder.request("PUT", "/locks/busy/leader?client=a")).status).toBe(200));
    const application = new Application({ ...uwsgi("--max-requests=1", "--min-worker-lifetime=0"), env }, group);
    for (let call = 0; call < CALLS; call += 1) expect(await application.request()).toBe(204);
    expect(new Set(application.events("locked").map(({ pid }) => pid)).size).toBe(CALLS);
  });

  it.for([gunicorn("sync", "--preload"), uwsgi()])(
    "fails a worker's read of an election in the master of $name",
    async (runtime) => {
      const application = new Application({ ...runtime, env: { ELECT: "in the master" } }, group);
      expect(await application.request()).toBe(204);
      await waitFor(() => expect(application.output).toContain("was started before this process was forked"));
      expect(application.output).toContain("elect() was called in the server's master process");
      expect(application.events("not leading")).toHaveLength(1);
    },
  );

  it("leaves the leadership to the parent when green threads survive a fork", async () => {
    const application = new Application(script("green_fork"), group);
    await application.until(1, "kept by the parent", "revoked in the parent");
    expect(application.events("revoked in the child", "kept by the parent")).toHaveLength(2);
    expect(application.output).toBe("");
  });

  it.for(["gevent", "eventlet"])("keeps working when %s patches the process after the first lock", async (library) => {
    const application = new Application(script("late_patch", library), group);
    await application.until(1, "ran");
    expect(application.output).not.toContain("tenure");
  });

  it.for(["gevent", "eventlet"])("judges a job by the %s greenlet that it returns", async (library) => {
    const env = { PYTHONPATH: `${import.meta.dirname}:${SOURCES}` };
    const { stdout } = await promisify(execFile)(PYTHON, ["-m", "green_results", library], { env });
    expect(stdout).toBe("succeeded failed interrupted interrupted\n");
  });

  it.concurrent.for(["contended", "green_pause gevent", "green_pause eventlet"])(
    "keeps its locks while their renewal is delayed in %s",
    async (program, context) => {
      // Each program needs a default lock of its own.
      const own = await LocalGroup.start({ size: 1, defaultTiming: true });
      context.onTestFinished(() => own.stop());
      const env = {
        PYTHONPATH: `${import.meta.dirname}:${SOURCES}`,
        TENURE_URL: `http://127.0.0.1:${own.member("app-0").ports.api}`,
      };
      const options = { env, timeout: WAIT_TIMEOUT_MS, killSignal: "SIGKILL" } as const;
      const { stdout, stderr } = await promisify(execFile)(PYTHON, ["-m", ...program.split(" ")], options);
      expect(stdout, stderr).toBe("kept\n");
    },
  );
});
