/** Starts a sidecar on the fixtures of test/compat/formats that an ended group has left. */
import { cp, readFile } from "node:fs/promises";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import {
  DATA,
  fixturesWith,
  FORMATS,
  LEASE_DIRECTORY,
  LEASE_OBJECT,
  LEASE_PATH,
  OBSERVED,
  observedIn,
} from "../compat/support/fixture.ts";
import { Recording } from "../compat/support/recording.ts";
import { openJobSession } from "../support/job-session.ts";
import type { KubernetesObject } from "../support/kubernetes-server.ts";
import { expectHigherToken, tokenOf } from "../support/process-test.ts";
import { assertSafety } from "../support/violation.ts";

/** The other fixtures name the addresses of peers, which this test does not own. */
const ENDED = fixturesWith(OBSERVED).filter((name) => /released|guarded|notice|cf04f66/u.test(name));

/** A recording that has a Lease with a copy also pauses the job `cleanup`. */
const isWithPause = (name: string): boolean =>
  existsSync(join(FORMATS, name.replace("-released-", "-marks-"), OBSERVED)) && /^[\d.]+-released-/u.test(name);

it.concurrent.for(ENDED)("%s leads with a higher token, and repeats no job", async (name, context) => {
  const pathOf = (part: string): string => join(FORMATS, name, part);
  const lease = existsSync(pathOf(LEASE_OBJECT)) ? LEASE_OBJECT : LEASE_DIRECTORY;
  const pod = await Recording.create(lease, { size: 1 });
  context.onTestFinished(() => pod.stop());
  const { group, api } = pod;
  const copies = { [DATA]: group.dataDir("app-0"), [LEASE_DIRECTORY]: join(group.directory, "group") };
  for (const [part, to] of Object.entries(copies))
    if (existsSync(pathOf(part))) await cp(pathOf(part), to, { recursive: true });
  if (lease === LEASE_OBJECT)
    api.objects.set(LEASE_PATH, JSON.parse(await readFile(pathOf(lease), "utf8")) as KubernetesObject);

  await group.startMember("app-0");
  const leader = await group.holder();
  const { token, jobs } = observedIn(name);
  expectHigherToken(await tokenOf(leader), token);

  const run = await openJobSession(leader);
  for (const job of jobs) {
    const result = await run(job.name, { dueAt: job.dueAt });
    assertSafety(() => expect(result, `a second run of ${job.name}`).not.toBe("started"));
    const isPaused = job.name === "cleanup" && isWithPause(name);
    expect(result).toBe(isPaused ? "job_paused" : "already-ran");
  }
});
