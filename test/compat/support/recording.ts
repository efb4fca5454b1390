/** Runs a group of real sidecars, and saves what they have stored as a fixture. It does not import Vitest. */
import { cp, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { assert } from "../../../src/base/assert.ts";
import type { JobListResponse, JobPauseResponse, JobRun } from "../../../src/features/jobs/api.ts";
import { openJobSession } from "../../support/job-session.ts";
import { type KubernetesServer, startKubernetesServer } from "../../support/kubernetes-server.ts";
import { type GroupSettings, LocalGroup } from "../../support/local-group.ts";
import { planRun } from "../../support/schedule-plan.ts";
import { serviceAccountEnv } from "../../support/service-account.ts";
import {
  DATA,
  LEASE_DIRECTORY,
  LEASE_OBJECT,
  LEASE_PATH,
  type Observed,
  OBSERVED,
  type ObservedJob,
} from "./fixture.ts";

type Part = typeof DATA | typeof LEASE_DIRECTORY | typeof LEASE_OBJECT;

/** A sole voter copies such a run into its Lease within a second. */
const EARLY_RENEWAL_MS = 3_000;

export class Recording {
  readonly group: LocalGroup;
  readonly api: KubernetesServer;
  #observed: Observed = { token: 0, jobs: [] };

  private constructor(group: LocalGroup, api: KubernetesServer) {
    this.group = group;
    this.api = api;
  }

  /** Starts no member. */
  static async create(
    lease: typeof LEASE_DIRECTORY | typeof LEASE_OBJECT,
    settings: Omit<GroupSettings, "env"> & { readonly env?: Readonly<Record<string, string>> },
  ): Promise<Recording> {
    const env: Record<string, string> = { ...settings.env };
    const group = await LocalGroup.create({ ...settings, env: () => env });
    const api = await startKubernetesServer(group.directory);
    if (lease === LEASE_OBJECT)
      Object.assign(env, api.env, serviceAccountEnv(group.directory), { TENURE_GROUP_LEASE: "app-peers" });
    return new Recording(group, api);
  }

  async observeToken(): Promise<void> {
    const { token } = await (await this.group.holder()).leader();
    assert(token !== null, "the leader must have a token");
    this.#observed = { ...this.#observed, token };
  }

  /** Runs one occurrence of a job in the leader, and waits until every member lists its end. */
  async runJob(name: string, outcome: "succeeded" | "failed", fields: Partial<JobRun> = {}): Promise<void> {
    const run = await openJobSession(await this.group.holder());
    const { dueAt = Math.floor(Date.now() / 60_000) * 60_000 } = fields;
    assert((await run(name, { dueAt, ...fields }, outcome)) === "started", "the job must start");

    let listedOutcome: string | null = null;
    for (const member of this.group.members) {
      const listed = await this.group.until(`the end of ${name}`, async () => {
        const { jobs } = JSON.parse((await member.request("GET", "/jobs")).text) as JobListResponse;
        return jobs.find((each) => each.name === name && each.outcome !== "running") ?? null;
      });
      listedOutcome = listed.outcome;
    }
    const job: ObservedJob = { name, dueAt, ...(listedOutcome !== null && { outcome: listedOutcome }) };
    this.#observed = { ...this.#observed, jobs: [...this.#observed.jobs, job] };
  }

  /** Starts a run of another scheduler, and leaves it running until the Lease has been written again. */
  async startJob(name: string): Promise<void> {
    const run = await openJobSession(await this.group.holder());
    const dueAt = Math.floor(Date.now() / 60_000) * 60_000;
    assert((await run(name, { dueAt }, "running")) === "started", "the job must start");

    await delay(EARLY_RENEWAL_MS);
    this.#observed = { ...this.#observed, jobs: [...this.#observed.jobs, { name, dueAt, outcome: "running" }] };
  }

  async runScheduledJob(name: string): Promise<void> {
    await this.runJob(name, "succeeded", await planRun(await this.group.holder(), name));
  }

  async pauseJob(name: string): Promise<void> {
    const holder = await this.group.holder();
    const { text } = await holder.request("POST", "/jobs/pause", { body: { name, paused: true } });
    assert((JSON.parse(text) as JobPauseResponse).isDurable, "the Lease must have the pause");
  }

  /** Kills the members, and copies their stores into `folder`. The data directory is that of app-0. */
  async save(folder: string, ...parts: readonly Part[]): Promise<void> {
    await Promise.all(this.group.members.map((member) => member.crash()));
    await mkdir(folder, { recursive: true });
    await writeJson(join(folder, OBSERVED), this.#observed);

    for (const part of parts) {
      const to = join(folder, part);
      if (part === DATA) await cp(this.group.dataDir("app-0"), to, { recursive: true });
      else if (part === LEASE_DIRECTORY) await cp(join(this.group.directory, "group"), to, { recursive: true });
      else await writeJson(to, this.api.objects.get(LEASE_PATH));
    }
  }

  async stop(): Promise<void> {
    await Promise.all([this.group.stop(), this.api.close()]);
  }
}

function writeJson(path: string, value: unknown): Promise<void> {
  return writeFile(path, `${JSON.stringify(value, null, 2)}\n`);
}
