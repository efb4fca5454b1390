/** Opens each fixture of test/compat/formats with today's stores, and checks its tokens and records. */
import { cp, readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { FileGroupLease } from "../../src/adapters/group-lease-store/file.ts";
import { openKubernetesGroupLease } from "../../src/adapters/group-lease-store/kubernetes.ts";
import { openDiskStorage } from "../../src/adapters/storage/disk-storage.ts";
import { present } from "../../src/base/assert.ts";
import { type JobRecord, JobTable } from "../../src/core/job-records/table.ts";
import { tokenBaseAfter } from "../../src/core/lease/token.ts";
import { listJobs } from "../../src/features/jobs/listing.ts";
import { calendarOf } from "../../src/features/jobs/schedule/calendar.ts";
import { openVerdictFile } from "../../src/features/rollouts/verdict-file.ts";
import { fromStored, releaseOver } from "../../src/node/group-lease/release.ts";
import { type GroupRecord, NOTICE_GROUP_ID } from "../../src/ports/group-lease.ts";
import type { StoredState } from "../../src/ports/storage.ts";
import { type KubernetesObject, startKubernetesServer } from "../support/kubernetes-server.ts";
import { RELEASED_VERSION } from "../support/last-release.ts";
import { NO_OBSERVER } from "../support/memory-storage.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import {
  DATA,
  fixturesWith,
  FORMATS,
  LEASE_DIRECTORY,
  LEASE_OBJECT,
  LEASE_PATH,
  observedIn,
} from "./support/fixture.ts";

/** Opening a store may rewrite it. */
async function copyOf(fixture: string): Promise<string> {
  const { path, remove } = await createTemporaryDirectory();
  onTestFinished(remove);
  await cp(join(FORMATS, fixture), path, { recursive: true });
  return path;
}

/** Loads twice, because the first load rewrites the directory. */
async function loadDisk(fixture: string): Promise<StoredState> {
  const directory = join(await copyOf(fixture), DATA);
  const load = async (): Promise<StoredState> => {
    const storage = await openDiskStorage({ directory, observer: NO_OBSERVER });
    const state = await storage.load();
    await storage.close();
    return state;
  };
  const state = await load();
  expect(await load(), "the rewritten directory").toEqual(state);
  return state;
}

async function readLease(fixture: string): Promise<GroupRecord> {
  const root = await copyOf(fixture);
  if (fixturesWith(LEASE_DIRECTORY).includes(fixture))
    return present((await new FileGroupLease(join(root, LEASE_DIRECTORY)).read())?.record, "a record must be read");

  const server = await startKubernetesServer(root);
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await server.close();
  });
  for (const [name, value] of Object.entries(server.env)) vi.stubEnv(name, value);
  server.objects.set(LEASE_PATH, JSON.parse(await readFile(join(root, LEASE_OBJECT), "utf8")) as KubernetesObject);
  const store = await openKubernetesGroupLease({ name: "app-peers", group: "app-peers", root });
  return present((await store.read())?.record, "a record must be read");
}

function recordsOf({ snapshot, entries, release }: StoredState): readonly JobRecord[] {
  const table = new JobTable(release?.inheritance.jobs ?? snapshot?.jobs);
  for (const entry of entries) if (entry.kind === "noop" && entry.job !== undefined) table.apply(entry.job);
  return table.records;
}

function expectObservedJobs(records: readonly JobRecord[], fixture: string): void {
  const observed = observedIn(fixture).jobs.map((job) => ({ outcome: "unknown", ...job }));
  expect(listJobs(records).toReversed()).toMatchObject(observed);
  expect(records.map(({ occurrences }) => occurrences.map(({ dueAt }) => dueAt))).toEqual(
    observed.map(({ dueAt }) => [dueAt]),
  );
}

/** The last job has run under a minutely schedule, whose hash must never change. */
function expectNextDue(records: readonly JobRecord[]): void {
  const { nextDue, dueAt } = present(records.at(-1), "there must be a record");
  expect(nextDue).toEqual({ scheduleId: calendarOf("* * * * *", "UTC").id, at: (dueAt ?? 0) + 60_000 });
}

function expectPause(records: readonly JobRecord[]): void {
  expectNextDue(records);
  const { dueAt } = present(records.at(-1), "there must be a record");
  expect(records.at(-1)).toMatchObject({
    definition: { cron: "* * * * *", timeZone: "UTC", attempts: 1 },
    pause: { isPaused: true },
    succeeded: { dueAt },
  });
}

it("the last release has its fixtures", () => {
  expect(fixturesWith(DATA)).toContain(`${RELEASED_VERSION}-disk`);
  expect(fixturesWith(LEASE_DIRECTORY)).toContain(`${RELEASED_VERSION}-released-file`);
  expect(fixturesWith(LEASE_OBJECT)).toContain(`${RELEASED_VERSION}-released-object`);
});

describe("a data directory", () => {
  const ENDINGS = { "0.9.0-disk-release": "release", "0.10.0-disk-notice": "notice" };
  // format-1.test.ts opens the first format.
  const members = fixturesWith(DATA).filter((name) => !(name in ENDINGS) && !name.includes("cf04f66"));

  it.each(members)("%s has the member, its last token and the job records", async (fixture) => {
    const state = await loadDisk(fixture);
    const lastClaim = present(
      state.entries.findLast(({ kind }) => kind === "claim"),
      "the log must have a claim",
    );
    expect(state.identity?.name).toBe("app-0");
    expect(state.hardState.largestPromiseMs).toBeGreaterThanOrEqual(2_000);
    expect((state.snapshot?.tokenBase ?? 0) + lastClaim.index).toBe(observedIn(fixture).token);
    expectObservedJobs(recordsOf(state), fixture);
  });

  it.each(Object.entries(ENDINGS))(
    "%s has a %s that releases the Lease with the job records",
    async (fixture, kind) => {
      const ending = fromStored(present((await loadDisk(fixture)).release, "a release must be stored"));
      const released = present(releaseOver(await readLease(fixture), ending), "the Lease must be released");
      expect(ending.kind).toBe(kind);
      expect(released).toMatchObject({ isReleased: true, longestLeaseMs: 2_000 });
      expect(tokenBaseAfter([released], 0)).toBeGreaterThan(observedIn(fixture).token);
      expectObservedJobs(released.jobs ?? [], fixture);
    },
  );

  it("0.12.0-disk-attempts has the count of attempts", async () => {
    const records = recordsOf(await loadDisk("0.12.0-disk-attempts"));
    expect(records.map(({ attemptsLeft }) => attemptsLeft)).toEqual([undefined, 0]);
  });

  it("0.18.0-schedule-disk has the next due time of a schedule", async () => {
    expectNextDue(recordsOf(await loadDisk("0.18.0-schedule-disk")));
  });

  it("0.19.0-paused-disk has the pause", async () => {
    expectPause(recordsOf(await loadDisk("0.19.0-paused-disk")));
  });

  it("0.8.0-disk-verdicts has the verdict", async () => {
    const verdicts = await openVerdictFile(join(await copyOf("0.8.0-disk-verdicts"), DATA)).load();
    const { token } = observedIn("0.8.0-disk-verdicts");
    expect(verdicts).toMatchObject([{ revision: "v1", verdict: "proven", pod: "app-0", token }]);
  });
});

describe.each(["file", "object"])("a group lease as %s", (form) => {
  const fixtures = fixturesWith(form === "file" ? LEASE_DIRECTORY : LEASE_OBJECT).filter((name) => name.endsWith(form));

  it.each(fixtures)("%s has the job records, and yields higher tokens without the wall clock", async (fixture) => {
    const record = await readLease(fixture);
    expect(tokenBaseAfter([record], 0)).toBeGreaterThan(observedIn(fixture).token);
    expect(record.isReleased).toBe(/released|guarded/u.test(fixture));
    if (!/marks|running/u.test(fixture)) expectObservedJobs(record.jobs ?? [], fixture);
  });

  it.each(fixtures.filter((name) => name.includes("marks")))("%s has only the paused schedule", async (fixture) => {
    const { jobs = [], omitted } = (await readLease(fixture)).jobsCopy ?? {};
    expect([listJobs(jobs), omitted]).toMatchObject([observedIn(fixture).jobs.slice(-1), 0]);
    expectPause(jobs);
  });

  it.each(fixtures.filter((name) => name.includes("running")))("%s has another scheduler's run", async (fixture) => {
    const { jobs = [] } = (await readLease(fixture)).jobsCopy ?? {};
    expect(listJobs(jobs)).toMatchObject(observedIn(fixture).jobs.slice(-2).toReversed());
  });

  it("0.18.0-schedule-released has the next due time of a schedule", async () => {
    expectNextDue((await readLease(`0.18.0-schedule-released-${form}`)).jobs ?? []);
  });

  const threeTickets = [expect.any(String), expect.any(String), expect.any(String)];
  it.each([
    ["0.5.0-pair", { durationMs: 10_000, holder: { token: observedIn(`0.5.0-pair-${form}`).token } }],
    ["0.6.0-tickets", { tickets: threeTickets }],
    ["0.6.0-released", { longestLeaseMs: 2_000 }],
    ["0.8.0-guarded", { longestLeaseMs: 8_000 }],
    ["0.10.0-notice", { groupId: NOTICE_GROUP_ID }],
    ["0.12.0-census", { census: { members: 3, bounded: 3 }, tickets: threeTickets }],
    ["0.13.0-crowded", { census: { members: 3, bounded: 3, needsCandidate: true, crowded: ["node/node-1"] } }],
  ])("%s has the fields of its format", async (name, fields) => {
    expect(await readLease(`${name}-${form}`)).toMatchObject(fields);
  });
});
