/** Pods that run examples/work/crontab under the real supercronic, with a calendar that the test chooses. */
import { execFile } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, type TestContext } from "vitest";
import { parse } from "yaml";
import { type GroupSettings, LocalGroup } from "../../support/local-group.ts";
import { Singleton } from "../../support/singletons.ts";
import { HANG_TIMEOUT_MS, waitFor } from "../../support/timeout.ts";
import { UNSHARE } from "../support/container.ts";
import { urlOf } from "../support/tenure-run.ts";
import { cronCommand, customized, EXAMPLES, PATH, valuesOf } from "./examples.ts";

/** The time that supercronic has to start before the job is due. */
const LEAD_SECONDS = 6;

export interface Schedule {
  /** The five fields, and a local time at which they are due. */
  readonly fields?: string;
  readonly localTime?: string;
  /** The clocks change by this many seconds just before that time. */
  readonly shiftSeconds?: number;
  /** A shell command. `$POD` is the pod's name. */
  readonly job?: string;
  readonly replacements?: Readonly<Record<string, string>>;
  /** The number of seconds by which a pod's cron is late. */
  readonly lateSeconds?: Readonly<Record<string, number>>;
}

interface Hooked {
  readonly workload: { readonly lifecycle: { readonly preStop: { readonly exec: { readonly command: string[] } } } };
}

export function preStopCommand(): readonly string[] {
  const { workload } = parse(readFileSync(join(EXAMPLES, "work", "cron.yaml"), "utf8")) as Hooked;
  return workload.lifecycle.preStop.exec.command;
}

/** Go ignores faketime, so a made-up time zone sets supercronic's calendar. This is version 1 of the format TZif. */
function zoneFile(changeAt: number, before: number, after: number): Buffer {
  const file = Buffer.alloc(65);
  file.write("TZif");
  for (const [at, count] of [1, 2, 4].entries()) file.writeInt32BE(count, 32 + 4 * at);
  file.writeInt32BE(changeAt, 44);
  file.writeUInt8(1, 48);
  file.writeInt32BE(before, 49);
  file.writeInt32BE(after, 55);
  file.write("LOC", 61);
  return file;
}

export class CronPods {
  readonly group: LocalGroup;
  /** The Unix time in seconds at which the job is first due. */
  dueSeconds = 0;
  readonly #context: TestContext;
  readonly #containers = new Map<string, Singleton>();

  private constructor(group: LocalGroup, context: TestContext) {
    this.group = group;
    this.#context = context;
  }

  static async start(context: TestContext, settings: GroupSettings, schedule: Schedule): Promise<CronPods> {
    const group = await LocalGroup.start({ leaseDuration: valuesOf("cron").lease.duration, ...settings });
    context.onTestFinished(() => group.stop());
    const pods = new CronPods(group, context);
    // A made-up local minute can begin at any second. Every call must fall into one real minute, as under cron.
    const latest = 50 - Math.max(0, ...Object.values(schedule.lateSeconds ?? {}));
    pods.dueSeconds = Math.ceil(Date.now() / 1_000) + LEAD_SECONDS;
    while (pods.dueSeconds % 60 > latest) pods.dueSeconds += 1;
    for (const name of group.names) pods.startContainer(name, schedule);
    return pods;
  }

  /** Starts supercronic as the first process of a container. */
  startContainer(name: string, schedule: Schedule): void {
    const { fields = "0 2 * * *", localTime = "2026-07-01T02:00", shiftSeconds = 0, job = "true" } = schedule;
    const due = this.dueSeconds + (schedule.lateSeconds?.[name] ?? 0);
    const offset = Date.parse(`${localTime}Z`) / 1_000 - due;
    this.write(`zone-${name}`, zoneFile(due - 2, offset - shiftSeconds, offset));
    const note = (event: string): string => `echo ${event} $POD >>journal`;
    const crontab = customized("work/crontab", {
      "CRON_TZ=UTC": `CRON_TZ=zone-${name}`,
      "0 2 * * *": fields,
      "/app/report.sh": this.write(`job-${name}`, `#!/bin/sh -e\n${note("began")}\n${job}\n${note("completed")}\n`),
      ...schedule.replacements,
    });
    const { directory } = this.group;
    const command = [...UNSHARE, `--wd=${directory}`, ...cronCommand(this.write(`crontab-${name}`, crontab))];
    const container = new Singleton(command, urlOf(this.group.member(name)), { POD: name, PATH, ZONEINFO: directory });
    this.#containers.set(name, container);
    this.#context.onTestFinished(() => container.kill("SIGKILL"));
    this.#context.onTestFailed(() => console.error(`--- ${name}\n${container.output}`));
  }

  write(file: string, content: string | Buffer = ""): string {
    writeFileSync(join(this.group.directory, file), content, { mode: 0o755 });
    return join(this.group.directory, file);
  }

  container(name: string): Singleton {
    const container = this.#containers.get(name);
    if (container === undefined) throw new Error(`${name} has no container`);
    return container;
  }

  /** The pods in which the job has begun, or was completed, in order. */
  podsThat(event: "began" | "completed"): readonly string[] {
    const path = join(this.group.directory, "journal");
    const lines = existsSync(path) ? readFileSync(path, "utf8").split("\n") : [];
    return lines.filter((line) => line.startsWith(event)).map((line) => line.slice(event.length + 1));
  }

  /** Returns the pod of the attempt with this number. */
  async untilAttempt(number: number): Promise<string> {
    await waitFor(() => expect(this.podsThat("began").length).toBeGreaterThanOrEqual(number), HANG_TIMEOUT_MS / 3);
    return this.podsThat("began")[number - 1] ?? "";
  }

  async untilOutput(names: readonly string[], text: string | RegExp): Promise<void> {
    for (const name of names) await waitFor(() => expect(this.container(name).output).toMatch(text));
  }

  /** Waits until these pods have been called, and their callers have exited. */
  async untilIdle(names = this.group.names): Promise<void> {
    await this.untilOutput(names, "tenure-run:");
    const callers = async (name: string): Promise<string> => this.exec(name, "sh", "-c", "pgrep -x tenure-run; true");
    for (const name of names) await waitFor(async () => expect(await callers(name)).toBe(""), HANG_TIMEOUT_MS / 3, 500);
  }

  /** Runs a command like `kubectl exec`. */
  async exec(name: string, ...command: readonly string[]): Promise<string> {
    const enter = [`--target=${await this.#init(name)}`, "--pid", "--mount"];
    return (await promisify(execFile)("nsenter", [...enter, ...command])).stdout;
  }

  /** Does what the kubelet does to the container when its pod is deleted. */
  async terminate(name: string): Promise<void> {
    // The hook signals every process that it can see, so it must never run outside the container.
    expect(await this.exec(name, "cat", "/proc/1/comm")).toBe("supercronic\n");
    await this.exec(name, ...preStopCommand());
    process.kill(await this.#init(name), "SIGTERM");
  }

  async crash(name: string): Promise<void> {
    this.container(name).kill("SIGKILL");
    await this.group.member(name).crash();
  }

  /** Starts a sidecar again, at the address that its container uses. */
  async restartSidecar(name: string, ports: Map<string, number>): Promise<void> {
    ports.set(name, this.group.member(name).ports.api);
    await this.group.member(name).crash();
    await this.group.startMember(name);
  }

  /** The inputs of TenureJobFailed: the runs that the sidecars have counted, and the jobs that they show as failed. */
  async failures(): Promise<{ readonly counted: number; readonly shown: number }> {
    const values = (metric: string): Promise<number[]> =>
      Promise.all(
        this.group.members.flatMap((member) =>
          ["failed", "interrupted"].map(
            async (outcome) => (await member.metric(`${metric}{outcome="${outcome}"}`)) ?? Number.NaN,
          ),
        ),
      );
    const counted = (await values("tenure_job_runs_total")).reduce((sum, value) => sum + value);
    return { counted, shown: Math.max(...(await values("tenure_jobs"))) };
  }

  /** Returns the ID of the container's first process, as the host sees it. */
  async #init(name: string): Promise<number> {
    const { stdout } = await promisify(execFile)("pgrep", ["-P", String(this.container(name).pid)]);
    return Number(stdout);
  }
}
