/**
 * Rolls a Deployment on the test cluster while every pod calls a mutex and campaigns for leadership, and reports the
 * mutex errors and leader changes. Exits with status 1 if a call fails.
 */
import { execFileSync } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { createTemporaryDirectory } from "../test/support/temporary-directory.ts";
import { clusterSkipReason, machine } from "../test/cluster/support/kubernetes.ts";
import type { MutexCall } from "../test/cluster/support/mutex-load.ts";
import { MUTEX_LOAD, Shop } from "../test/cluster/support/shop.ts";
import { waitFor } from "../test/support/timeout.ts";
import { percentile } from "./statistics.ts";

const HELP = `npm run bench:rollout -- [--client go|node] [--pods N] [--rollouts N] [--set KEY=VALUE]…

Starts the test cluster, and rolls a Deployment with 25% surge and 25% unavailability. Every pod campaigns for
leadership, and acquires a shared lock and a lock of its own up to four times a second, with a timeout of 2 s.

  --client NAME     the application: go, which requests 100m of CPU, or node, which requests 50m (default: go)
  --pods N          the number of pods (default: 12)
  --rollouts N      the number of rollouts (default: 2)
  --set KEY=VALUE   a value of examples/shared-locks, such as tenure.leader.deletionCost=1000
                    or rollingUpdate.maxUnavailable=0
  --help            print this help
`;
const MUTEX_TIMEOUT_MS = 2_000;
const GO_IMAGE = "mutex-load:1";
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

const { values: options } = parseArgs({
  options: {
    client: { type: "string", default: "go" },
    pods: { type: "string", default: "12" },
    rollouts: { type: "string", default: "2" },
    set: { type: "string", multiple: true, default: [] },
    help: { type: "boolean" },
  },
});

/** Builds the Go application, and puts its image on every node. */
async function loadGoImage(): Promise<void> {
  const directory = await createTemporaryDirectory();
  const [program, archive] = [join(directory.path, "mutex-load"), join(directory.path, "image.tar")];
  const source = join(import.meta.dirname, "load", "go", "rollout");
  const pack = join(import.meta.dirname, "..", "test", "cluster", "machine", "image.sh");
  try {
    const env = { ...process.env, CGO_ENABLED: "0" };
    execFileSync("go", ["build", "-buildvcs=false", "-o", program, "."], { cwd: source, env });
    await writeFile(archive, execFileSync(pack, [GO_IMAGE, program], { maxBuffer: Infinity }));
    await machine("load-image", archive);
  } finally {
    await directory.remove();
  }
}

function deploy(shop: Shop): Promise<void> {
  const isGo = options.client === "go";
  const values = {
    ...(isGo && { image: GO_IMAGE, resources: { requests: { cpu: "100m" } } }),
    web: { replicas: 0 },
    worker: { replicas: Number(options.pods), command: isGo ? ["/mutex-load"] : [...MUTEX_LOAD, "lead"] },
    report: { schedule: "0 0 29 2 *" },
    migration: { asHook: false },
    rollingUpdate: { maxSurge: "25%", maxUnavailable: "25%" },
  };
  return shop.deploy(values, ...options.set.map((value) => `--set=${value}`));
}

/** Waits until every pod has acquired a lock, because a new group grants none at first. */
async function waitForLoad(shop: Shop): Promise<void> {
  const sinceMs = nowMs();
  const check = async (): Promise<void> => {
    const active = new Set((await shop.holds()).filter(({ calledMs }) => calledMs > sinceMs).map(({ name }) => name));
    const idle = (await shop.pods()).filter((pod) => !active.has(pod));
    if (idle.length > 0) throw new Error(`${idle.join(", ")} acquired no lock`);
  };
  await waitFor(check, 120_000, 2_000);
}

/** Prints the results of one rollout, and returns the number of mutex errors. */
async function measureRollout(shop: Shop): Promise<number> {
  await waitForLoad(shop);
  const startMs = nowMs();
  await deploy(shop);
  const seconds = (nowMs() - startMs) / 1_000;
  // A call that began during the rollout may still time out.
  await delay(MUTEX_TIMEOUT_MS);
  const logged = await shop.group.records<MutexCall>("lock");
  const calls = logged.filter(({ calledMs }) => calledMs >= startMs);
  if (calls.length === logged.length) {
    throw new Error("the kubelet rotated the journal's log, so errors could be missing: use fewer pods or rollouts");
  }
  const errors = calls.filter((call) => "error" in call);
  const waitsMs = calls.flatMap((call) => ("token" in call ? [call.fromMs - call.calledMs] : []));
  const changes = (await shop.group.records<{ atMs: number }>("elected")).filter(({ atMs }) => atMs >= startMs);
  const [p99, longest] = [0.99, 1].map((rank) => percentile(waitsMs, rank).toFixed(0));
  console.log(
    `${options.pods} pods in ${seconds.toFixed(0)} s: ${changes.length} leader changes, ${errors.length} errors in ` +
      `${calls.length} mutex calls, wait p99 ${p99} ms, longest ${longest} ms`,
  );
  for (const { name, calledMs, error } of errors.slice(0, 10)) {
    console.log(`  at ${((calledMs - startMs) / 1_000).toFixed(1)} s in ${name}: ${error}`);
  }
  return errors.length;
}

async function main(): Promise<void> {
  for (const name of ["pods", "rollouts"] as const) {
    if (!/^[1-9]\d*$/u.test(options[name])) throw new Error(`--${name} is ${options[name]}: expected a number from 1`);
  }
  if (!["go", "node"].includes(options.client)) throw new Error(`--client is ${options.client}: expected go or node`);
  const reason = clusterSkipReason();
  if (reason !== null) throw new Error(`the benchmark ${reason}`);
  if (options.client === "go") await loadGoImage();
  const shop = await Shop.prepare("tenure-rollout", MUTEX_TIMEOUT_MS);
  try {
    await deploy(shop);
    let errors = 0;
    for (let done = 0; done < Number(options.rollouts); done++) errors += await measureRollout(shop);
    const violations = await shop.violations();
    for (const violation of violations) console.log(`violation: ${violation}`);
    if (errors + violations.length > 0) process.exitCode = 1;
  } finally {
    shop.removeFiles();
    await shop.group.namespace.remove();
  }
}

if (options.help === true) console.log(HELP);
else await main();
