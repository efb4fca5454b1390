/** Faults that slow the cluster down instead of stopping a part of it. Each lasts while `body` runs. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { pidOf } from "../footprint.ts";
import { machine, signal } from "./cluster.ts";

const NODES = ["node-1", "node-2", "node-3"];
/** Each competes with all pods of its node, as a system service that runs out of control does. */
const BUSY_LOOPS_PER_NODE = 8;
/** Ends a busy loop even if the benchmark is killed. */
const BUSY_LOOP_SECONDS = 180;
const ETCD_RUNS_MS = 100;

async function whileRunning<T>(children: readonly ChildProcess[], body: () => Promise<T>): Promise<T> {
  const exits = children.map((child) => once(child, "exit"));
  try {
    return await body();
  } finally {
    signal(children.map(pidOf), "SIGTERM");
    await Promise.all(exits);
  }
}

/** Delays every disk sync of the given processes. */
export function withSlowSyncs<T>(processes: readonly number[], syncMs: number, body: () => Promise<T>): Promise<T> {
  const options = ["-f", "-qq", "-o", "/dev/null", "--trace=fsync,fdatasync"];
  const injection = `--inject=fsync,fdatasync:delay_exit=${syncMs}ms`;
  const tracers = processes.map((id) =>
    spawn("strace", [...options, injection, "-p", String(id)], { stdio: "ignore" }),
  );
  return whileRunning(tracers, body);
}

/** Keeps pausing the cluster's etcd, so that each request to the API server takes up to `pauseMs`. */
export async function withSlowApiServer<T>(pauseMs: number, body: () => Promise<T>): Promise<T> {
  const id = (await machine("in", "control", "cat", "/run/parts/etcd.pid")).trim();
  const send = (name: string): Promise<string> => machine("in", "control", "sh", "-c", `kill -${name} ${id}`);
  const finished = new AbortController();
  const pauses = (async () => {
    while (!finished.signal.aborted) {
      await send("STOP");
      await delay(pauseMs);
      await send("CONT");
      await delay(ETCD_RUNS_MS);
    }
  })();
  try {
    return await body();
  } finally {
    finished.abort();
    await pauses;
  }
}

export function withStarvedNodes<T>(body: () => Promise<T>): Promise<T> {
  const loops = NODES.flatMap((node) =>
    Array.from({ length: BUSY_LOOPS_PER_NODE }, () => {
      const loop = spawn("bash", ["-c", `while ((SECONDS < ${BUSY_LOOP_SECONDS})); do :; done`], { stdio: "ignore" });
      writeFileSync(`/sys/fs/cgroup/cpu/tenure-${node}/cgroup.procs`, String(pidOf(loop)));
      return loop;
    }),
  );
  return whileRunning(loops, body);
}
