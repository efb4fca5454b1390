/**
 * The contract of tenure-run: a program observes the same in a pod deletion and in a handover as it does when a plain
 * container is stopped. docs/reference/programs.md lists the remaining differences.
 */
import { execFile, spawn } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { chmodSync, cpSync, globSync } from "node:fs";
import { get, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { installPython, pythonWith } from "../../scripts/python.ts";
import { missingProgram } from "../support/example-worker.ts";
import { LocalGroup } from "../support/local-group.ts";
import { waitFor } from "../support/timeout.ts";
import { Container, hasNamespaces, type Setting, type Spec } from "./support/container.ts";
import { freePort } from "./support/free-port.ts";
import { WORKER_PACKAGES } from "./support/python-packages.ts";
import { NEEDS } from "./support/tenure-run.ts";

const run = promisify(execFile);
const [POSTGRES = ""] = globSync("/usr/lib/postgresql/*/bin").toSorted().toReversed();
const missing = missingProgram(["nginx", "python3", "pgrep", "nsenter", `${POSTGRES}/postgres`]);
const needs = hasNamespaces
  ? NEEDS || (missing === null ? "" : ` (needs ${missing})`)
  : " (needs root to create namespaces)";
const AS_NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];
const note = (text: string): readonly string[] => ["sh", "-c", `echo ${text} >>events`];

/** Records the signals of a main process, of its fork, and of a program that it has started. */
const RECORDER = `
import os, signal, subprocess, sys, time
role = sys.argv[1]
def note(text):
    with open("events", "a") as events:
        events.write(text + "\\n")
def receive(number, _):
    note(f"{role} {signal.Signals(number).name}")
    if role == "main":
        time.sleep(0.5)  # A signal that was sent to the others is recorded meanwhile.
        for pid in children:
            os.kill(pid, signal.SIGKILL)
            os.waitpid(pid, 0)
        os._exit(5)
for number in signal.SIGTERM, signal.SIGUSR1:
    signal.signal(number, receive)
if role == "main":
    children = [subprocess.Popen([sys.executable, __file__, "child"]).pid, os.fork()]
    role = "main" if children[1] else "fork"
os.write(1, f"{role} is up\\n".encode())
while True:
    time.sleep(0.05)`;

const TASKS = `
import os, time, celery
app = celery.Celery("tasks", broker="memory://")
@app.task
def work():
    print("started", file=open("events", "a"), flush=True)
    while not os.path.exists("finish"):
        time.sleep(0.05)
    print("finished", file=open("events", "a"), flush=True)
@celery.signals.worker_ready.connect
def submit(**_):
    work.delay()`;

const nginxConfig = (port: number): string => `
daemon off; user root; pid nginx.pid; error_log stderr notice; events {}
http {
  log_format brief $request_uri; access_log requests brief;
  client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
  server { listen 127.0.0.1:${port}; root .; location /file { limit_rate 500k; } }
}`;

async function digestOf(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<string> {
  const hash = createHash("sha256");
  for await (const chunk of chunks) hash.update(chunk);
  return hash.digest("hex");
}

describe.skipIf(needs !== "")(`a program with and without tenure-run${needs}`, () => {
  const started: LocalGroup[] = [];
  let groups: readonly [LocalGroup, LocalGroup];
  let settings: readonly Setting[];
  let database: string;

  beforeAll(async () => {
    const start = async (): Promise<LocalGroup> => {
      const group = await LocalGroup.start({ size: 1, leaseDuration: "5s", env: { TENURE_DRAIN_TIMEOUT: "80s" } });
      started.push(group);
      return group;
    };
    groups = [await start(), await start()];
    settings = [
      { kind: "plain" },
      { kind: "deletion", sidecar: groups[0].member("app-0") },
      { kind: "handover", sidecar: groups[1].member("app-0") },
    ];
    chmodSync(groups[0].directory, 0o777);
    database = join(groups[0].directory, "database");
    await run("setpriv", [...AS_NOBODY.slice(1), `${POSTGRES}/initdb`, "-NA", "trust", "-U", "u", database], {
      cwd: "/",
    });
  });
  afterAll(() => Promise.all(started.map((group) => group.stop())));

  /** Runs a scenario in every setting at once, and returns the observation after checking that all of them agree. */
  async function compare<T>(scenario: (container: Container) => Promise<T>): Promise<T | undefined> {
    const [plain, deletion, handover] = await Promise.all(
      settings.map((setting) => scenario(new Container(setting, groups[0].directory))),
    );
    expect({ deletion, handover }).toEqual({ deletion: plain, handover: plain });
    return plain;
  }

  async function startPostgres(container: Container, spec: Partial<Spec>): Promise<void> {
    const options = ["-h", "", "-k", container.directory, "-F", "-c", "dynamic_shared_memory_type=mmap"];
    await container.start({ ...spec, command: [...AS_NOBODY, `${POSTGRES}/postgres`, "-D", "data", ...options] });
    await container.untilOutput("ready to accept connections");
  }

  async function createDatabase(container: Container): Promise<void> {
    const data = join(container.directory, "data");
    cpSync(database, data, { recursive: true });
    await run("chown", ["-R", "65534", data]);
    chmodSync(data, 0o700);
  }

  /** Runs SQL on a connection that then stays open, and returns the first output. */
  async function query(container: Container, sql: string): Promise<string> {
    const client = spawn(`${POSTGRES}/psql`, ["-XAtq", "-h", container.directory, "-U", "u", "postgres"]);
    onTestFinished(() => void client.kill());
    client.stdin.write(`${sql}\n`);
    return String(await once(client.stdout, "data")).trim();
  }

  async function stateOf(container: Container): Promise<string | undefined> {
    const env = { ...process.env, LC_ALL: "C" };
    const { stdout } = await run(`${POSTGRES}/pg_controldata`, [join(container.directory, "data")], { env });
    return /cluster state: +(.*)/u.exec(stdout)?.[1];
  }

  it("runs the same hooks, receives the same signals, and exits with the same status", async () => {
    const observed = await compare(async (container) => {
      container.write("recorder.py", RECORDER);
      const command = ["python3", "recorder.py", "main"];
      await container.start({ command, stopSignal: "SIGUSR1", postStart: note("postStart"), preStop: note("preStop") });
      for (const role of ["main", "fork", "child"]) await container.untilOutput(`${role} is up`);
      await container.untilLine("events", "postStart");
      await container.stop();
      return { status: await container.exited, events: container.lines("events") };
    });
    expect(observed).toEqual({ status: 5, events: ["postStart", "preStop", "main SIGUSR1"] });
  });

  it("lets Celery finish its task, without a stop signal", async (context) => {
    const skipReason = await installPython(WORKER_PACKAGES);
    context.skip(skipReason !== null, skipReason ?? "");
    const python = pythonWith(WORKER_PACKAGES);
    const observed = await compare(async (container) => {
      container.write("tasks.py", TASKS);
      const quiet = ["--without-mingle", "--without-gossip", "--without-heartbeat"];
      await container.start({
        command: [python, "-m", "celery", "-A", "tasks", "worker", "--concurrency=1", ...quiet],
      });
      await container.untilLine("events", "started");
      await container.stop();
      await container.untilOutput("Warm shutdown");
      container.write("finish");
      return { status: await container.exited, events: container.lines("events") };
    });
    expect(observed).toEqual({ status: 0, events: ["started", "finished"] });
  });

  it("lets nginx receive the same requests, and finish a download", async () => {
    const file = randomBytes(1_200_000);
    const observed = await compare(async (container) => {
      const [port, front, peer] = [await freePort(), await freePort(), await freePort()];
      container.write("file", file);
      container.write("nginx.conf", nginxConfig(port));
      const command = ["nginx", "-e", "stderr", "-p", container.directory, "-c", "nginx.conf"];
      const options = [`--relay=${front}:${port}`, `--relay-peer-port=${peer}`];
      await container.start({ command, stopSignal: "SIGQUIT", options });
      await container.untilOutput("start worker process ");
      const request = (path: string): Promise<IncomingMessage> =>
        new Promise((resolve, reject) => {
          get({ host: "127.0.0.1", port: container.isPlain ? port : front, path, agent: false }, resolve).on(
            "error",
            reject,
          );
        });
      for (const path of ["/a", "/b", "/c"]) await digestOf(await request(path));
      const download = await request("/file");
      await container.stop();
      return {
        digest: await digestOf(download),
        status: await container.exited,
        requests: container.lines("requests"),
      };
    });
    expect(observed).toEqual({ digest: await digestOf([file]), status: 0, requests: ["/a", "/b", "/c", "/file"] });
  });

  it("lets a shell pipeline save its state and log its last lines, without a stop signal", async () => {
    const observed = await compare(async (container) => {
      const stop = `trap '' TERM; echo stopping; sleep 0.5; echo saved; echo 42 >state; exit`;
      container.write("worker", `trap "${stop}" TERM; echo $$ >pid; echo up; while :; do sleep 0.1 & wait; done`);
      container.write("entrypoint", `trap 'kill $(cat pid); wait; exit 3' TERM; sh worker | tee log & wait`);
      await container.start({ command: ["sh", "entrypoint"] });
      await container.untilLine("log", "up");
      await container.stop();
      return { status: await container.exited, log: container.lines("log"), state: container.lines("state") };
    });
    expect(observed).toEqual({ status: 3, log: ["up", "stopping", "saved"], state: ["42"] });
  });

  it("lets PostgreSQL recover from a crash, and shut down cleanly despite an idle connection", async () => {
    const observed = await compare(async (container) => {
      await createDatabase(container);
      await startPostgres(container, { stopSignal: "SIGINT" });
      await query(container, "CREATE TABLE t AS SELECT 42 AS n; SELECT 1;");
      // In the next container, a low ID other than the server's own would belong to a thread of tenure-run.
      const pid = Number(container.lines("data/postmaster.pid")[0]);
      await container.crash();
      await startPostgres(container, { stopSignal: "SIGINT" });
      const row = await query(container, "SELECT n FROM t;");
      await container.stop();
      return { isPidSafe: pid === 1 || pid > 50, row, status: await container.exited, state: await stateOf(container) };
    });
    expect(observed).toEqual({ isPidSafe: true, row: "42", status: 0, state: "shut down" });
  });

  it("stops PostgreSQL in a handover without a stop signal, although SIGTERM waits for idle connections", async () => {
    const container = new Container({ kind: "handover", sidecar: groups[1].member("app-0") }, groups[0].directory);
    await createDatabase(container);
    await startPostgres(container, {});
    await query(container, "SELECT 1;");
    await container.stop();
    await container.untilOutput("database system is shut down");
    expect(await container.exited).toBe(0);
  });

  it("gives a pgrep probe the same verdicts, and leaves no zombie", async () => {
    const probe = ["pgrep", "-f", "queue-worker"];
    const observed = await compare(async (container) => {
      container.write("queue-worker", "echo up; until [ -e crash ]; do sleep 0.1; done");
      container.write("entrypoint", "trap exit TERM; (sh queue-worker &); while :; do sleep 0.1; done");
      const readiness = { exec: { command: probe }, periodSeconds: 1, timeoutSeconds: 30, failureThreshold: 1 };
      await container.start({
        command: ["sh", "entrypoint"],
        options: [`--readiness-probe=${JSON.stringify(readiness)}`],
      });
      await container.untilOutput("up\n");
      const passes = (): Promise<boolean> => container.exec(...probe).then(Boolean, () => false);
      const passesAtFirst = await passes();
      const worker = (await container.exec("pgrep", "-f", "^sh queue-worker")).split("\n")[0] ?? "";
      container.write("crash");
      // The directory of a zombie would remain.
      await waitFor(() => container.exec("test", "!", "-e", `/proc/${worker}`));
      if (!container.isPlain) await container.untilOutput("the program is not ready");
      // This attempt could find one that tenure-run makes at the same time.
      await waitFor(async () => expect(await passes()).toBe(false));
      await container.stop();
      await container.exited;
      return { passesAtFirst };
    });
    expect(observed).toEqual({ passesAtFirst: true });
  });
});
