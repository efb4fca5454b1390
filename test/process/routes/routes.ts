/** How each route of docs/guides/leader-election.md is installed in a pod, and which work it must not miss. */
import { execFile, execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { expect } from "vitest";
import { parse } from "yaml";
import { Singleton } from "../../support/singletons.ts";
import { WAIT_TIMEOUT_MS, waitFor } from "../../support/timeout.ts";
import { TENURE_RUN } from "../support/tenure-run.ts";
import { completedIn, duplicatesOf, type Entry, type Pods, uptimeMs } from "./pods.ts";

const EXAMPLES = join(import.meta.dirname, "..", "..", "..", "examples");
const TASK = join(import.meta.dirname, "task.sh");
const REDIS_PORT = 6379;
const PERIOD_SECONDS = 6;
const STANDBY_VALUES = parse(readFileSync(join(EXAMPLES, "work", "standby.yaml"), "utf8")) as {
  readonly lease: { readonly duration: string };
  readonly workload: { readonly command: readonly string[] };
};

export interface Route {
  readonly file: string;
  readonly needs: readonly string[];
  /** The default lease applies otherwise. */
  readonly leaseDuration?: string;
  /** The limit for a failover, if a stretched lease or a frozen holder makes it longer than for a poller. */
  readonly failoverMs?: number;
  /** The planned stops in which the current task is completed. */
  readonly finishesOn: readonly ("SIGTERM" | "drain")[];
  /** True if each task acquires a named lock, whose deadline does not stretch. */
  readonly isScheduled?: true;
  /** True if a task is acknowledged in a separate step, so that an unplanned stop can repeat it. */
  readonly mayRepeatLast?: true;
  start(pods: Pods): Promise<void> | void;
  /** Waits until the pods can survive another fault. */
  settle?(pods: Pods): Promise<void>;
  /** Makes the work fail in this pod from now on. By default, task.sh does that. */
  breakPod?(name: string): Promise<unknown>;
  /** Describes the breaches of the route's own guarantees, which hold on a machine of any speed. */
  violations?(pods: Pods): readonly string[];
  /** Returns the work that was skipped or lost, where a stall of the machine can be the cause. */
  missing?(pods: Pods): Promise<readonly string[]> | readonly string[];
}

/** Follows the file's instruction to replace its placeholder. */
function customize(pods: Pods, file: string, placeholder: string, work: string): string {
  const source = readFileSync(join(EXAMPLES, file), "utf8");
  expect(source).toContain(placeholder);
  return pods.write("program", source.replace(placeholder, work));
}

const pathOf = (program: string): string =>
  execFileSync("sh", ["-c", 'command -v "$0"', program], { encoding: "utf8" }).trim();

/** Returns a PATH with the programs of the image in examples/work, and no others. */
function installBusyBox(pods: Pods): string {
  const directory = join(pods.group.directory, "bin");
  mkdirSync(directory);
  execFileSync(pathOf("busybox"), ["--install", "-s", directory]);
  symlinkSync(TENURE_RUN, join(directory, "tenure-run"));
  symlinkSync(pathOf("redis-server"), join(directory, "redis-server"));
  // The pods share the loopback interface, so each has an address of its own instead of 127.0.0.1.
  pods.write("bin/redis-cli", `#!/bin/sh\nexec ${pathOf("redis-cli")} -h "\${POD_IP:-$QUEUE_IP}" "$@"\n`);
  return directory;
}

/** A loopback address that only this process uses. */
function addressOf(host: string): string {
  const index = ["queue", "service", "app-0", "app-1", "app-2"].indexOf(host);
  return `127.${128 + ((process.pid >> 16) % 16) * 5 + index}.${(process.pid >> 8) & 255}.${process.pid & 255}`;
}

async function redis(host: string, ...words: readonly string[]): Promise<string> {
  return (await promisify(execFile)("redis-cli", ["-e", "-h", addressOf(host), ...words])).stdout;
}

/** Returns the numbers from the first completed task to the last that were not completed. */
function gapsOf(entries: readonly Entry[], step: number): readonly string[] {
  const completed = completedIn(entries);
  const [first, last] = [Math.min(...completed.map(Number)), Math.max(...completed.map(Number))];
  const all = Array.from({ length: (last - first) / step }, (_, index) => String(first + index * step));
  return all.filter((task) => !completed.includes(task));
}

const unixSecondsOf = ({ atMs }: Entry): number => (Date.now() - uptimeMs() + atMs) / 1_000;

const SHELL_POLLER: Route = {
  file: "poller.sh",
  needs: ["bash", "curl"],
  finishesOn: ["SIGTERM", "drain"],
  start: (pods) => pods.run(() => [join(EXAMPLES, "poller", "poller.sh"), TASK, "1"]),
};

const PYTHON_POLLER: Route = {
  file: "poller.py",
  needs: ["python3"],
  finishesOn: ["drain"],
  start(pods) {
    const work = `lambda token: __import__("subprocess").check_call(["env", f"TENURE_TOKEN={token}", "${TASK}", "1"])`;
    const program = customize(pods, "poller/poller.py", "poll(print)", `poll(${work})`);
    pods.run(() => ["python3", program]);
  },
};

const LONG_TASKS: Route = {
  file: "tasks.rb",
  needs: ["ruby"],
  finishesOn: ["SIGTERM", "drain"],
  start(pods) {
    const work = `system({ "TENURE_TOKEN" => token.to_s }, "${TASK}", "20", exception: true)`;
    const program = customize(pods, "work/tasks.rb", "sleep(5)", work);
    pods.run(() => ["ruby", program]);
  },
};

const CONSUMER: Route = {
  file: "consumer.sh",
  needs: ["busybox", "redis-server"],
  finishesOn: ["SIGTERM", "drain"],
  mayRepeatLast: true,
  async start(pods) {
    const options = ["--bind", addressOf("queue"), "--protected-mode", "no", "--dir", pods.group.directory];
    const queue = new Singleton(["redis-server", ...options], "");
    pods.onClose(() => queue.stop());
    await waitFor(() => expect(queue.output).toContain("Ready to accept connections"));
    await redis("queue", "rpush", "inbox", ...Array.from({ length: 500 }, (_, index) => String(index)));
    const env = {
      PATH: installBusyBox(pods),
      QUEUE_IP: addressOf("queue"),
      QUEUE_URL: `redis://${addressOf("queue")}`,
    };
    const command = [
      "tenure-run",
      "--stop-signal",
      "SIGTERM",
      "--",
      "sh",
      join(EXAMPLES, "work", "consumer.sh"),
      TASK,
      "4",
    ];
    pods.run(
      () => command,
      () => env,
    );
  },
  violations: (pods) => gapsOf(pods.journal(), 1).map((task) => `message ${task} was lost`),
};

const SCHEDULE: Route = {
  file: "schedule.sh",
  needs: ["busybox", "redis-server"],
  finishesOn: ["SIGTERM"],
  isScheduled: true,
  failoverMs: 38_000,
  start(pods) {
    const env = { PATH: installBusyBox(pods) };
    const command = ["sh", join(EXAMPLES, "work", "schedule.sh"), "report", String(PERIOD_SECONDS), TASK, "4"];
    pods.run(
      () => command,
      () => env,
    );
  },
  // A run that has waited for the lock leaves too little of its period for a retry.
  async settle(pods) {
    const isOnTime = (entry: Entry): boolean => unixSecondsOf(entry) - Number(entry.task) < PERIOD_SECONDS / 2;
    const sinceMs = pods.entries().findLast(({ event }) => event === "began")?.atMs;
    await pods.next("a run that starts on time", (entry) => entry.event === "began" && isOnTime(entry), sinceMs);
  },
  violations: (pods) => duplicatesOf(pods.journal()),
  missing(pods) {
    const entries = pods.entries();
    // The first run of a new group, or after an outage, may have waited for the lock since an earlier period. An outage
    // therefore lasts until that run begins, whatever its due time is. The run itself must be completed.
    const precedes = (due: string, run: Entry): boolean => due !== run.task && Number(due) < unixSecondsOf(run);
    const isExcused = (due: string): boolean =>
      entries.slice(0, 1).some((first) => precedes(due, first)) ||
      pods.outages.some(([struck, next]) => Number(struck.task) <= Number(due) && precedes(due, next));
    return gapsOf(entries, PERIOD_SECONDS).filter((due) => !isExcused(due));
  },
};

/** Forwards each new connection to the pod that holds the lock, as the leader Service does. */
async function startLeaderService(pods: Pods): Promise<void> {
  const forward = async (client: Socket): Promise<void> => {
    const response = await Promise.any(pods.group.members.map((member) => member.request("GET", "/holder")));
    const { name } = JSON.parse(response.text) as { readonly name: string | null };
    if (name === null) throw new Error("the Service has no endpoint");
    pipeline(client, connect(REDIS_PORT, addressOf(name)), client, () => null);
  };
  const server = createServer((client) => {
    client.on("error", () => null);
    forward(client).catch(() => client.destroy());
  });
  await once(server.listen(REDIS_PORT, addressOf("service")), "listening");
  pods.onClose(() => server.close());
}

/** Keeps writing directly to one pod's Redis. Each accepted write is a task. */
async function keepWriting(pods: Pods, name: string): Promise<void> {
  for (let count = 0; !pods.isClosed; count += 1) {
    const [socket, task] = [connect(REDIS_PORT, addressOf(name)), `${name}-${count}`];
    socket.write(`RPUSH log ${task}\r\nQUIT\r\n`);
    const isAccepted = (await text(socket).catch(() => "")).startsWith(":");
    const [atMs, container] = [uptimeMs(), pods.container(name)];
    // The delay also lets the token arrive in the output of tenure-run.
    await delay(100);
    if (!isAccepted || pods.isClosed) continue;
    const token = Number(container.output.match(/(?<=with token )\d+/gu)?.at(-1) ?? 0);
    for (const event of ["began", "done"]) pods.record({ atMs, name, token, task, event });
  }
}

const STANDBY: Route = {
  file: "standby.sh",
  needs: ["busybox", "redis-server"],
  leaseDuration: STANDBY_VALUES.lease.duration,
  failoverMs: 38_000,
  finishesOn: [],
  async start(pods) {
    await startLeaderService(pods);
    const PATH = installBusyBox(pods);
    const options = STANDBY_VALUES.workload.command.slice(1).map((word) => word.replace("/data", "."));
    const script = join(EXAMPLES, "work", "standby.sh");
    pods.run(
      (name) => ["sh", script, ...options, "--bind", addressOf(name), "--dbfilename", `${name}.rdb`],
      (name) => ({ PATH, POD_IP: addressOf(name), PRIMARY_HOST: addressOf("service") }),
    );
    for (const name of pods.group.names) void keepWriting(pods, name);
  },
  async settle(pods) {
    const last = completedIn(pods.entries()).at(-1) ?? "";
    const canTakeOver = async (name: string): Promise<void> => {
      expect(await redis(name, "lpos", "log", last)).toMatch(/\d/u);
      expect(await redis(name, "info", "replication")).toMatch(/role:master|master_link_status:up/u);
      // The script requests the lock only after it has seen the link up, and otherwise waits for 30 s.
      const states = pods.container(name).output.match(/(?<=tenure-run: )(?:waiting|acquired|stopping|killing)/gu);
      expect(states?.at(-1)).toMatch(/waiting|acquired/u);
    };
    await waitFor(() => Promise.all(pods.group.names.map(canTakeOver)), WAIT_TIMEOUT_MS, 300);
  },
  breakPod: (name) => redis(name, "acl", "setuser", "default", "-ping"),
  async missing(pods) {
    const writes = pods.entries().filter(({ event }) => event === "done");
    const stored = new Set((await redis(writes.at(-1)?.name ?? "", "lrange", "log", "0", "-1")).split("\n"));
    // Replication is asynchronous, so the last writes of each primary may be lost.
    const isAmongLast = ({ token, atMs }: Entry): boolean =>
      !writes.some((later) => later.token === token && later.atMs > atMs + 1_000);
    return writes.filter((write) => !stored.has(write.task) && !isAmongLast(write)).map(({ task }) => task);
  },
};

/** The slowest come first. */
export const ROUTES: readonly Route[] = [STANDBY, SCHEDULE, LONG_TASKS, CONSUMER, SHELL_POLLER, PYTHON_POLLER];
