/** How each route of docs/guides/leader-election.md is installed in a pod, and which work it must not miss. */
import { join } from "node:path";
import { expect } from "vitest";
import { pathOf } from "../../../scripts/tools.ts";
import { WAIT_TIMEOUT_MS, waitFor } from "../../support/timeout.ts";
import { freePort } from "../support/free-port.ts";
import { cronCommand, customized, EXAMPLES, PATH, startQueue, valuesOf } from "./examples.ts";
import { completedIn, duplicatesOf, type Entry, type Pods, uptimeMs } from "./pods.ts";

const TASK = join(import.meta.dirname, "task.sh");
const PERIOD_SECONDS = 6;

export interface Route {
  readonly file: string;
  /** The route's row in the guide's table "What happens to work in progress". */
  readonly row: "Consumer" | "Polling" | "Scheduled job" | "Hot standby";
  readonly needs: readonly string[];
  /** True if the example does not poll during a task, which must therefore end before the deadline. */
  readonly hasShortTasks?: true;
  /** The default lease applies otherwise. */
  readonly leaseDuration?: string;
  /** The limit for a failover, if a stretched lease or a frozen holder makes it longer than for a poller. */
  readonly failoverMs?: number;
  /** True if each task acquires a named lock, whose deadline does not stretch. */
  readonly isScheduled?: true;
  /** True if a task is acknowledged in a separate step, so that an unplanned stop can repeat it. */
  readonly mayRepeatLast?: true;
  /** @param steps the length of a task, as in task.sh. The default is short enough for a sequence of faults. */
  start(pods: Pods, steps?: number): Promise<void> | void;
  /** Waits until the pods can survive another fault. */
  settle?(pods: Pods): Promise<void>;
  /** Makes the work fail in this pod. By default, task.sh does that. */
  breakPod?(pods: Pods, name: string): void;
  /** Describes the breaches of the route's own guarantees, which hold on a machine of any speed. */
  violations?(pods: Pods): readonly string[];
  /** Returns the work that was skipped or lost, where a stall of the machine can be the cause. */
  missing?(pods: Pods): Promise<readonly string[]> | readonly string[];
}

/** Returns the numbers from the first completed task to the last that were not completed. */
function gapsOf(entries: readonly Entry[], step: number): readonly string[] {
  const completed = completedIn(entries);
  const [first, last] = [Math.min(...completed.map(Number)), Math.max(...completed.map(Number))];
  const all = Array.from({ length: (last - first) / step }, (_, index) => String(first + index * step));
  return all.filter((task) => !completed.includes(task));
}

const unixSecondsOf = ({ atMs }: Entry): number => (Date.now() - uptimeMs() + atMs) / 1_000;

const SPAWN_IMPORTS = 'import { execFile } from "node:child_process"; import { promisify } from "node:util";';
/** Returns a statement that runs task.sh, for a JavaScript example that begins with SPAWN_IMPORTS. */
const spawnTask = (token: string, steps: number): string => `await promisify(execFile)(
  "${TASK}", ["${steps}"], { env: { ...process.env, TENURE_TOKEN: ${token} } });`;

const NODE_POLLER: Route = {
  file: "poller.mjs",
  row: "Polling",
  needs: [],
  start(pods, steps = 12) {
    const work = { "await sleep(500);": spawnTask("token", steps) };
    const program = pods.write("program.mjs", SPAWN_IMPORTS + customized("poller/poller.mjs", work));
    pods.run(() => [process.execPath, program]);
  },
};

/** The worker of a chart without `workload.image`. It only logs, so it neither aborts a step nor reports a failure. */
export const CHART_WORKER: Route = {
  file: "worker.mjs",
  row: "Polling",
  needs: [],
  hasShortTasks: true,
  start(pods, steps = 1) {
    const work = { "await delay(STEP_MS);": spawnTask("status.token", steps) };
    const program = pods.write("program.mjs", SPAWN_IMPORTS + customized("../charts/tenure/scripts/worker.mjs", work));
    pods.run(() => [process.execPath, program]);
  },
};

const SHELL_POLLER: Route = {
  file: "poller.sh",
  row: "Polling",
  needs: ["bash", "curl"],
  hasShortTasks: true,
  start: (pods, steps = 1) => pods.run(() => [join(EXAMPLES, "poller", "poller.sh"), TASK, String(steps)]),
};

/** examples.test.ts takes this worker through the other faults, with its own store. */
const SHELL_WORKER: Route = {
  file: "worker.sh",
  row: "Polling",
  needs: ["bash", "curl"],
  hasShortTasks: true,
  start(pods, steps = 1) {
    const work = { "  curl --silent --fail ": `  TENURE_TOKEN=$token timeout "$seconds" ${TASK} ${steps} # ` };
    const program = pods.write("program", customized("shell/worker.sh", work));
    pods.run(() => [program]);
  },
};

/** Returns a Python expression that runs task.sh. */
const checkCall = (steps: number): string =>
  `__import__("subprocess").check_call(["env", f"TENURE_TOKEN={token}", "${TASK}", "${steps}"])`;

const PYTHON_POLLER: Route = {
  file: "poller.py",
  row: "Polling",
  needs: ["python3"],
  start(pods, steps = 12) {
    const work = `lambda token: ${checkCall(steps)}`;
    const program = pods.write("program", customized("poller/poller.py", { "poll(print)": `poll(${work})` }));
    pods.run(() => ["python3", program]);
  },
};

function longTasks(file: string, replacements: Readonly<Record<string, string>>): Route {
  return {
    file,
    row: "Polling",
    needs: ["ruby"],
    start(pods, steps = 20) {
      const work = `system({ "TENURE_TOKEN" => token.to_s }, "${TASK}", "${steps}", exception: true)`;
      const program = pods.write("program", customized("work/tasks.rb", { "sleep(5)": work, ...replacements }));
      pods.run(() => ["ruby", program]);
    },
  };
}

const LONG_TASKS = longTasks("tasks.rb", {});
/** Most HTTP libraries keep their connection open, so the sidecar cannot tell from it that the process is frozen. */
const TRANSLATED_TASKS = longTasks("tasks.rb with an open connection", {
  "Net::HTTP.new(SIDECAR.host, SIDECAR.port, nil)": "($http ||= Net::HTTP.start(SIDECAR.host, SIDECAR.port, nil))",
});

const CONSUMER: Route = {
  file: "consumer.sh",
  row: "Consumer",
  needs: ["redis-server"],
  leaseDuration: "5s", // the chart's default for a singleton
  failoverMs: 38_000,
  mayRepeatLast: true,
  async start(pods, steps = 4) {
    const queue = await startQueue();
    pods.onClose(() => queue.stop());
    queue.call(["rpush", "inbox", ...Array.from({ length: 500 }, (_, index) => String(index))]);
    const consumer = [join(EXAMPLES, "work", "consumer.sh"), "sh", "-c", `exec ${TASK} ${steps} "$(cat)"`];
    pods.run(
      () => ["tenure-run", "--stop-signal", "SIGTERM", "--", ...consumer],
      () => ({ PATH, QUEUE_URL: queue.url, TMPDIR: pods.group.directory }),
    );
  },
  violations: (pods) => gapsOf(pods.journal(), 1).map((task) => `message ${task} was lost`),
};

/** The crontab with a short period in place of a night. schedule.test.ts checks the calendar and the attempts. */
const SCHEDULE: Route = {
  file: "crontab",
  row: "Scheduled job",
  needs: [pathOf("supercronic")],
  isScheduled: true,
  failoverMs: 38_000,
  start(pods, steps = 4) {
    const crontab = customized("work/crontab", {
      "0 2 * * *": `*/2 * * * * * * export DUE=$(($(date +%s) / ${PERIOD_SECONDS} * ${PERIOD_SECONDS}));`,
      "--attempts 3 ": "--due @$DUE --retry-failed ",
      "/app/report.sh": `${TASK} ${steps}`,
    });
    // The line is called every 2 s, so overlapping calls would pile up behind a run.
    const command = cronCommand(pods.write("crontab", crontab)).filter((word) => word !== "-overlapping");
    pods.run(
      () => command,
      () => ({ PATH }),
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

const STANDBY: Route = {
  file: "standby.sh",
  row: "Hot standby",
  needs: ["python3", "curl"],
  leaseDuration: valuesOf("standby").lease.duration,
  failoverMs: 38_000,
  async start(pods, steps = 0) {
    // The pods share the loopback interface.
    const ports = new Map<string, string>();
    for (const name of pods.group.names) ports.set(name, String(await freePort()));
    const source = customized("work/warm.py", {
      'print(f"working with token {token}", flush=True)': checkCall(steps),
      "global token": 'global token; assert not os.path.exists("stubborn-" + os.environ["POD"])',
    });
    const program = pods.write("program", source);
    pods.run(
      () => [join(EXAMPLES, "work", "standby.sh"), "python3", program],
      (name) => ({ PATH, CONTROL_PORT: ports.get(name) ?? "" }),
    );
  },
  async settle(pods) {
    const isWarm = (name: string): void => expect(pods.container(name).output).toContain("waiting for the lock");
    await waitFor(() => pods.group.names.forEach(isWarm), WAIT_TIMEOUT_MS, 300);
  },
  // The program keeps working, but rejects its demotion in the next handover and every later promotion.
  breakPod(pods, name) {
    pods.write(`stubborn-${name}`);
    pods.group
      .member(name)
      .request("PUT", "/eligibility", { body: { eligible: false } })
      .catch(() => null);
  },
};

export const POLLERS: readonly Route[] = [LONG_TASKS, NODE_POLLER, PYTHON_POLLER, SHELL_POLLER, SHELL_WORKER];

/** The slowest come first. */
export const ROUTES: readonly Route[] = [
  STANDBY,
  SCHEDULE,
  LONG_TASKS,
  TRANSLATED_TASKS,
  CONSUMER,
  SHELL_POLLER,
  PYTHON_POLLER,
  NODE_POLLER,
];
