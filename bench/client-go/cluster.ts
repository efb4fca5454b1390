/** Access to the project's test cluster for the comparison with client-go. Runs inside `cluster exec`. */
import { execFile } from "node:child_process";
import { existsSync, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";

export const PROJECT = join(import.meta.dirname, "../..");
export const FORCE = ["--force", "--grace-period=0"];
const POLL_INTERVAL_MS = 500;
const MAX_OUTPUT_BYTES = 2 ** 28;

export interface Pod {
  readonly metadata: { readonly name: string; readonly uid: string; readonly deletionTimestamp?: string };
  readonly spec: { readonly nodeName?: string };
  readonly status: {
    readonly podIP?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly containerStatuses?: readonly ContainerStatus[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
  };
}

interface ContainerStatus {
  readonly name: string;
  readonly containerID?: string;
}

/** CLOCK_MONOTONIC, which the workers use too. */
export function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** Runs a program, with `input` as JSON on its standard input. */
export async function run(program: string, args: readonly string[], input?: object): Promise<string> {
  const running = promisify(execFile)(program, args, { maxBuffer: MAX_OUTPUT_BYTES });
  running.child.stdin?.end(input === undefined ? undefined : JSON.stringify(input));
  return (await running).stdout;
}

export function machine(...args: readonly string[]): Promise<string> {
  return run(join(PROJECT, "test/cluster/machine/cluster"), args);
}

/** Resolves to false on timeout. */
export async function waitUntil(condition: () => boolean | Promise<boolean>, timeoutMs: number): Promise<boolean> {
  const deadline = nowMs() + timeoutMs;
  while (!(await condition())) {
    if (nowMs() > deadline) return false;
    await delay(POLL_INTERVAL_MS);
  }
  return true;
}

function cgroupOf({ metadata, spec }: Pod): string {
  return `/sys/fs/cgroup/memory/tenure-${spec.nodeName}/kubepods/*/pod${metadata.uid}`;
}

/** The memory that Kubernetes accounts to a pod: its usage without the inactive page cache. */
export function workingSetMiB(pod: Pod): number {
  const [directory = ""] = globSync(cgroupOf(pod));
  const read = (file: string): string => readFileSync(join(directory, file), "utf8");
  const inactive = /^total_inactive_file (\d+)$/mu.exec(read("memory.stat"))?.[1];
  return (Number(read("memory.usage_in_bytes")) - Number(inactive)) / 2 ** 20;
}

/** The processes in the given containers of a pod, by their IDs on this machine. */
export function processesOf(pod: Pod, containers: readonly string[] = ["app", "tenure"]): readonly number[] {
  const [{ status }, cgroup] = [pod, cgroupOf(pod)];
  return [...(status.containerStatuses ?? []), ...(status.initContainerStatuses ?? [])]
    .filter(({ name }) => containers.includes(name))
    .flatMap(({ containerID = "" }) => globSync(`${cgroup}/${containerID.split("//")[1]}/cgroup.procs`))
    .flatMap((file) => readFileSync(file, "utf8").split("\n").filter(Boolean).map(Number));
}

export function haveExited(processes: readonly number[]): boolean {
  return !processes.some((id) => existsSync(`/proc/${id}`));
}

export function signal(processes: readonly number[], name: NodeJS.Signals): void {
  for (const id of processes) {
    try {
      process.kill(id, name);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  }
}

export async function freeze(processes: readonly number[], durationMs: number): Promise<void> {
  signal(processes, "SIGSTOP");
  await delay(durationMs);
  signal(processes, "SIGCONT");
}

/** The number of requests that the API server has served under a FlowSchema. */
export async function requestCount(flowSchema: string): Promise<number> {
  const prefix = `apiserver_flowcontrol_dispatched_requests_total{flow_schema="${flowSchema}"`;
  const lines = (await run("kubectl", ["get", "--raw", "/metrics"])).split("\n");
  return Number(lines.find((line) => line.startsWith(prefix))?.split(" ")[1] ?? 0);
}

/** Kills the API server and restarts it after `durationMs`. */
export async function interruptApiServer(durationMs: number): Promise<void> {
  const id = (await machine("in", "control", "cat", "/run/parts/apiserver.pid")).trim();
  // A graceful shutdown would empty the `kubernetes` Service, which kube-proxy restores up to 45 s late.
  await machine("in", "control", "sh", "-c", `kill -STOP ${id}`);
  await machine("stop", "control", "apiserver");
  await machine("in", "control", "sh", "-c", `kill -KILL ${id}`);
  await delay(durationMs);
  await machine("start", "control", "apiserver");
  await machine("up");
}
