/**
 * Runs real sidecars on failing, full and slow disks.
 *
 * A member whose disk fails logs the cause and exits, and the others continue. A slow disk delays only elections. The
 * tests are skipped if strace or tmpfs is unavailable.
 */
import { spawnSync } from "node:child_process";
import { mkdir, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import type { LocalGroup } from "../support/local-group.ts";
import { createGroup, expectHigherToken, HEARTBEAT_MS, journalOf, startGroup } from "../support/process-test.ts";
import type { Sidecar } from "../support/sidecar.ts";
import { expectWithin } from "../support/timeout.ts";
import { slowSyncsEnv } from "../support/slow-syncs.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";

/** One thread performs all syncs, because strace counts system calls per thread. */
const ONE_THREAD = { UV_THREADPOOL_SIZE: "1" };

/** With -D, strace runs as a grandchild, so signals and the exit status belong to the sidecar. */
function straced(injection: string): readonly string[] {
  return ["strace", "-D", "-f", "-qq", "-e", "trace=fsync,fdatasync", "-e", `inject=${injection}`, "-o", "/dev/null"];
}

/** Why strace cannot be used here, or null. */
function missingStrace(): string | null {
  const probe = spawnSync("strace", ["-D", "-f", "-qq", "-e", "trace=fsync", "-o", "/dev/null", "true"]);
  if (probe.error !== undefined) return "needs strace";
  return probe.status === 0 ? null : "needs strace with ptrace permission";
}

/** Forces handovers until the victim exits. Each new tenure causes a disk write on every member. */
async function handOverUntilGone(group: LocalGroup, victim: Sidecar): Promise<void> {
  await group.until(`${victim.name} to exit`, async () => {
    for (const { isLeader, self } of await group.leaderResponses()) {
      if (!isLeader) continue;
      await group
        .member(self)
        .request("POST", "/resign")
        .catch(() => null);
    }
    return victim.running ? null : true;
  });
}

describe("a failed sync", () => {
  const CALLS = ["fdatasync", "fsync"];

  it.for(CALLS)("(%s) stops that member with storage_sync_failed while the others continue", async (call, context) => {
    const skipReason = missingStrace();
    context.skip(skipReason !== null, skipReason ?? "");
    const faulty = new Set<string>();
    const nth = call === "fsync" ? "2" : "3+";
    const group = await createGroup({
      size: 3,
      env: ONE_THREAD,
      command: (name) => (faulty.has(name) ? straced(`${call}:error=EIO:when=${nth}`) : []),
    });
    const holder = await group.form();
    const { token } = await holder.leader();
    await holder.crash();
    faulty.add(holder.name);
    const started = group.startMember(holder.name).catch(() => null);
    if (call === "fdatasync") await handOverUntilGone(group, (await started) ?? holder);
    await started;
    const victim = group.member(holder.name);
    expect(await victim.exited).toStrictEqual({ code: 1, signal: null });
    const last = victim.log.at(-1);
    expect(last).toMatchObject({ event: "fatal", level: "fatal", code: "storage_sync_failed", stack: null });
    expect(last?.["message"]).toMatch(/^cannot sync .*EIO/u);
    const next = await group.untilAgreed();
    expectHigherToken((await next.leader()).token, token);

    faulty.clear();
    const back = await group.startMember(victim.name);
    await group.until("the member to recover", async () =>
      ["follower", "holder"].includes((await back.leader()).reason) ? true : null,
    );
  });
});

describe("a full disk", () => {
  it("stops that member with storage_unreadable and a clear message while the others continue", async (context) => {
    const group = await createGroup({ size: 3 });
    const directory = group.dataDir("app-1");
    await mkdir(directory);
    const mounted = spawnSync("mount", ["-t", "tmpfs", "-o", "size=64k", "none", directory]);
    context.skip(mounted.status !== 0, "needs root to mount a tmpfs");
    onTestFinished(() => void spawnSync("umount", ["--lazy", directory]));
    await group.form();
    const { bavail, bsize } = await statfs(directory);
    // Use a hidden file, because the sidecar rejects other unknown files in its data directory.
    await writeFile(join(directory, ".ballast"), Buffer.alloc(bavail * bsize));
    const victim = group.member("app-1");
    await handOverUntilGone(group, victim);
    expect((await victim.exited).code).toBe(1);
    expect(victim.log.at(-1)).toMatchObject({ event: "fatal", code: "storage_unreadable", stack: null });
    expect(victim.log.at(-1)?.["message"]).toMatch(/the disk is full \(ENOSPC/u);
    expect((await group.untilAgreed()).name).not.toBe("app-1");
  });
});

describe("slow syncs", () => {
  it("of 1.2 s neither block /leader nor cause the lease to expire", async (context) => {
    const skipReason = missingStrace();
    context.skip(skipReason !== null, skipReason ?? "");
    const command = straced("fdatasync:delay_exit=1200ms");
    const group = await startGroup({ size: 1, leaseDuration: "4s", command: () => command });
    const [member] = group.members;
    if (member === undefined) throw new Error("expected one member");
    const latency = new Latency(member);
    const first = await (await group.untilAgreed()).leader();
    expect((await member.request("POST", "/resign")).status).toBe(200);
    const second = await (await group.untilAgreed()).leader();
    expectHigherToken(second.token, first.token);
    expect(await member.metric("tenure_storage_sync_duration_seconds_sum")).toBeGreaterThan(2.4);
    expect(await member.metric("tenure_lease_lapses_total")).toBe(0);
    expectWithin("the slowest response", await latency.stop(), 1_000);
  });

  it.for([100, 300])("of %i ms on every member do not cost the leader its lease", async (delayMs, context) => {
    const skipReason = missingStrace();
    context.skip(skipReason !== null, skipReason ?? "");
    const group = await startGroup({
      size: 3,
      command: () => straced(`fdatasync:delay_exit=${delayMs}ms`),
    });
    journalOf(group);
    const holder = await group.untilAgreed();
    const { token } = await holder.leader();
    const renewals = (): Promise<number | null> => holder.metric("tenure_lease_renewals_total");
    const before = (await renewals()) ?? 0;
    await group.until("renewals for longer than one lease duration", async () => {
      expect((await holder.leader()).token).toBe(token);
      return ((await renewals()) ?? 0) > before + 2_500 / HEARTBEAT_MS ? true : null;
    });
    for (const member of group.members) expect(await member.metric("tenure_lease_lapses_total")).toBe(0);
  });

  it("of 1.5 s do not cost the leader its lease while the configuration changes", async () => {
    const directory = await createTemporaryDirectory();
    onTestFinished(directory.remove);
    const control = join(directory.path, "delay");
    const group = await startGroup({
      size: 3,
      env: slowSyncsEnv(control),
    });
    journalOf(group);
    const holder = await group.untilAgreed();
    const { token } = await holder.leader();
    const { commitIndex } = await holder.cluster();
    await writeFile(control, "1500");
    // The leader unlists the recovery ticket of a silent follower, and lists it again when the follower resumes.
    const [follower] = group.othersThan(holder);
    await follower?.pause();
    await group.until("the leader to append an entry", async () =>
      (await holder.cluster()).lastIndex > commitIndex ? true : null,
    );
    follower?.resume();
    await group.until("two entries to be committed", async () =>
      (await holder.cluster()).commitIndex >= commitIndex + 2 ? true : null,
    );
    expect(await holder.leader()).toMatchObject({ isLeader: true, token });
  });
});

/** Polls /leader and records the maximum response time. */
class Latency {
  #longestMs = 0;
  #stopped = false;
  readonly #polls: Promise<void>;

  constructor(member: Sidecar) {
    this.#polls = this.#poll(member);
    // If the test fails first, the polls end with an error when the sidecar is stopped.
    this.#polls.catch(() => undefined);
  }

  async stop(): Promise<number> {
    this.#stopped = true;
    await this.#polls;
    return this.#longestMs;
  }

  async #poll(member: Sidecar): Promise<void> {
    while (!this.#stopped) {
      const sentAtMs = performance.now();
      await member.leader();
      this.#longestMs = Math.max(this.#longestMs, performance.now() - sentAtMs);
    }
  }
}
