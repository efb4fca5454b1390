/**
 * Replaces pods of released versions with pods of the current version, and back, as a StatefulSet does: one at a time,
 * starting with the highest ordinal and waiting for readiness. A journal of all responses verifies that no two tenures
 * overlap.
 */
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { FileGroupLease } from "../../src/adapters/group-lease-store/file.ts";
import { openDiskStorage } from "../../src/adapters/storage/disk-storage.ts";
import type { LockResponse, ShareResponse } from "../../src/features/locks/api.ts";
import { VERSIONS } from "../compat/released/support/versions.ts";
import type { HolderJournal } from "../support/holder-journal.ts";
import { issue, makeCa, writeTlsDir } from "../support/ca.ts";
import { type LocalGroup, SERVICE } from "../support/local-group.ts";
import { createGroup, expectHigherToken, incarnationOf, journalOf, tokenOf } from "../support/process-test.ts";
import { NO_OBSERVER } from "../support/memory-storage.ts";
import { copyDirectory, type Released, releasesSince, unpackProgram } from "../support/released.ts";
import { MAIN } from "../support/sidecar.ts";
import { hardState, IDENTITY, snapshotAt } from "../support/storage-sequences.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { assertSafety } from "../support/violation.ts";
import { expectWithin } from "../support/timeout.ts";

/** A release, or "current". */
type Version = Released;
/** Uses peer protocol 2, and rejects the settings of later versions. */
const FIRST = "0.1.0-cf04f66";
const COMMAND_OF_FIRST = ["env", "-u", "TENURE_GROUP_LEASE", "-u", "TENURE_APPLICATION_TIMEOUT", "TENURE_REPLICAS=3"];
/** Uses peer protocol 4, like the current version. */
const SECOND = "0.1.0-dfe0d0e";
const LATER = releasesSince("0.2.0");

const programs = new Map<Version, string>();
beforeAll(async () => {
  const temporary = await createTemporaryDirectory();
  for (const version of VERSIONS) programs.set(version, await unpackProgram(version, temporary.path));
  return () => temporary.remove();
});

/** A StatefulSet of three pods. */
class Pods {
  readonly group: LocalGroup;
  readonly journal: HolderJournal;
  readonly #versions: Map<string, Version>;

  private constructor(group: LocalGroup, versions: Map<string, Version>) {
    this.group = group;
    this.#versions = versions;
    this.journal = journalOf(group);
  }

  static async create(secure = false, size = 3): Promise<Pods> {
    const versions = new Map<string, Version>();
    const group = await createGroup({
      size,
      secure,
      main: (name) => programs.get(versions.get(name) ?? "current") ?? MAIN,
      command: (name) => (versions.get(name) === FIRST ? COMMAND_OF_FIRST : []),
      env: { TENURE_SIGTERM: "handover" },
    });
    return new Pods(group, versions);
  }

  async start(name: string, version: Version): Promise<void> {
    this.#versions.set(name, version);
    await this.group.startMember(name);
  }

  async startAll(version: Version): Promise<void> {
    await Promise.all(this.group.names.map((name) => this.start(name, version)));
    for (const name of this.group.names) await this.ready(name);
  }

  async ready(name: string): Promise<void> {
    await this.group.until(`${name} to be ready`, async () => {
      const { status } = await this.group.member(name).ops("/readyz");
      return status === 200 ? true : null;
    });
  }

  async terminate(name: string): Promise<void> {
    const member = this.group.member(name);
    member.kill("SIGTERM");
    expect(await member.exited).toMatchObject({ code: 0 });
  }

  async replace(name: string, version: Version): Promise<void> {
    await this.terminate(name);
    // The first version treated SIGTERM as confirmation that the application had stopped.
    if (this.#versions.get(name) === FIRST) {
      const last = this.group.member(name).log.findLast(({ event }) => event === "holding");
      if (last !== undefined) this.journal.confirmed(Number(last["token"]));
    }
    await this.group.emptyDirectory(name);
    await this.start(name, version);
    await this.ready(name);
  }

  async roll(version: Version): Promise<void> {
    for (const name of this.group.names.toReversed()) await this.replace(name, version);
  }

  /** Waits for a leader and returns its token. */
  async token(): Promise<number> {
    return tokenOf(await this.group.holder());
  }
}

it("rolling updates to and from each release since dfe0d0e preserve the group", async () => {
  const pods = await Pods.create();
  await pods.startAll("current");
  const { groupId } = await (await pods.group.holder()).cluster();
  let token = await pods.token();
  for (const version of releasesSince(SECOND)
    .toReversed()
    .flatMap<Version>((each) => [each, "current"])) {
    await pods.roll(version);
    expectHigherToken(await pods.token(), token);
    token = await pods.token();
  }
  expect((await (await pods.group.holder()).cluster()).groupId).toBe(groupId);
});

describe("pods of dfe0d0e", () => {
  it("form a two-pod group with the current version, even after an in-place downgrade", async () => {
    const pods = await Pods.create(false, 2);
    // Only a member that an older version has created can be resumed by an older version.
    await pods.start("app-0", SECOND);
    await pods.token();
    await pods.group.member("app-0").crash();
    await pods.start("app-0", "current");
    await pods.start("app-1", SECOND);
    await pods.group.untilAgreed();
    for (const [name, version] of [
      ["app-1", "current"],
      ["app-0", SECOND],
      ["app-1", SECOND],
      ["app-0", "current"],
    ] as const) {
      const token = await pods.token();
      await pods.group.member(name).crash();
      await pods.start(name, version);
      await pods.group.untilAgreed();
      const later = await pods.token();
      assertSafety(() => expect(later).toBeGreaterThanOrEqual(token));
    }
  });

  it("keep their data and identity through an in-place upgrade and downgrade", async () => {
    const pods = await Pods.create();
    await pods.startAll(SECOND);
    for (const version of ["current", SECOND] as const) {
      for (const name of pods.group.names) {
        const before = await incarnationOf(pods.group.member(name));
        await pods.group.member(name).crash();
        await pods.start(name, version);
        expect(await incarnationOf(pods.group.member(name))).toBe(before);
        await pods.group.untilAgreed();
      }
    }
  });
});

it("a pod that is rolled back in place to 0.5.0 joins as a new member, because it would ignore tickets", async () => {
  const pods = await Pods.create();
  await pods.startAll("current");
  const lease = new FileGroupLease(join(pods.group.directory, "group"));
  await pods.group.until("three tickets to be published", async () =>
    (await lease.read())?.record?.tickets?.length === 3 ? true : null,
  );
  const before = await incarnationOf(pods.group.member("app-2"));
  await pods.group.member("app-2").crash();
  await pods.start("app-2", "0.5.0");
  await pods.ready("app-2");
  await pods.group.untilAgreed();
  expect(await incarnationOf(pods.group.member("app-2"))).not.toBe(before);
});

describe.each(LATER)("a pod of %s", (version) => {
  it("opens a data directory of the current version, even after the lease duration was reduced", async () => {
    const pods = await Pods.create(false, 1);
    const storage = await openDiskStorage({ directory: pods.group.dataDir("app-0"), observer: NO_OBSERVER });
    await storage.load();
    await storage.saveIdentity({ ...IDENTITY, podUid: null });
    await storage.saveSnapshot(snapshotAt(0, 0));
    await storage.append({ hardState: hardState(1, 0, 15_000), entries: [] });
    await storage.append({ hardState: hardState(1, 0, 2_000), entries: [] });
    await storage.close();
    await pods.start("app-0", version);
    expect(await incarnationOf(pods.group.member("app-0"))).toBe(IDENTITY.id);
  });
});

it("a group with pods of 0.2.0 grants no named locks until a majority supports them", async () => {
  const pods = await Pods.create();
  await Promise.all(pods.group.names.map((name) => pods.start(name, name === "app-0" ? "current" : "0.2.0")));
  await pods.group.untilFormed();
  const untilReason = (expected: string): Promise<true> =>
    pods.group.until(`the reason ${expected}`, async () => {
      const { text } = await pods.group.member("app-0").request("PUT", "/locks/report/leader?client=a");
      return (JSON.parse(text) as LockResponse).reason === expected || null;
    });
  await untilReason("old-version");
  for (const name of ["app-2", "app-1"]) {
    await pods.terminate(name);
    await pods.start(name, "current");
    await pods.group.untilFormed();
  }
  await untilReason("holder");
});

it("under a leader of 0.3.0, an existing process keeps its share and a new process gets old-version", async () => {
  const main = (name: string): string => programs.get(name === "app-0" ? "current" : "0.3.0") ?? MAIN;
  const group = await createGroup({ size: 3, leaseDuration: "3s", main });
  const target = await group.startMember("app-0");
  await Promise.all(["app-1", "app-2"].map((name) => group.startMember(name)));
  await group.untilFormed();
  const share = async (client: string): Promise<ShareResponse> => {
    const { text } = await target.request("PUT", `/shares/orders?client=${client}`, { body: { of: 64 } });
    return JSON.parse(text) as ShareResponse;
  };
  const lead = (name: string): Promise<true> =>
    group.until(`${name} to lead`, async () => {
      const leader = await group.untilAgreed();
      if (leader.name === name) return true;
      await leader.request("POST", "/resign", { body: { to: name } });
      return null;
    });
  await lead("app-0");
  const { locks } = await group.until("the process to hold all partitions", async () => {
    const response = await share("a");
    return response.locks.length === 64 ? response : null;
  });
  await lead("app-1");
  const endMs = performance.now() + 8_000;
  await group.until("the grants of the previous leader to have expired", async () => {
    expect((await share("a")).locks).toEqual(locks);
    return performance.now() > endMs || null;
  });
  expect(await share("b")).toMatchObject({ locks: [], reason: "old-version" });
});

describe("pods of cf04f66", () => {
  it("are replaced despite their incompatible protocol, even if the current version ran before", async () => {
    const pods = await Pods.create();
    // This leaves a released group lease behind.
    await pods.start("app-0", "current");
    const first = await pods.token();
    await pods.terminate("app-0");
    await pods.group.emptyDirectory("app-0");

    await pods.startAll(FIRST);
    const old = await pods.token();
    expectHigherToken(old, first);
    // Start the upgrade and roll it back halfway.
    for (const version of ["current", FIRST] as const) await pods.replace("app-2", version);
    for (const name of ["app-2", "app-1"]) {
      await pods.replace(name, "current");
      expect((await pods.group.member(name).cluster()).trouble).toContain("another version of tenure");
    }
    expect((await (await pods.group.holder()).leader()).self, "the last old pod leads").toBe("app-0");
    await pods.terminate("app-0");
    const endedMs = performance.now();
    await pods.group.emptyDirectory("app-0");
    await pods.start("app-0", "current");
    expectHigherToken(await pods.token(), old);
    expectWithin("bootstrapping the new group", performance.now() - endedMs, 10_000);
    await pods.ready("app-0");
  });

  it("are not replaced further while a new pod cannot read the group lease", async () => {
    const pods = await Pods.create();
    await pods.startAll(FIRST);
    // Put a file where the group lease directory belongs.
    const lease = join(pods.group.directory, "group");
    await writeFile(lease, "");
    await pods.terminate("app-2");
    await pods.group.emptyDirectory("app-2");
    await pods.start("app-2", "current");
    const member = pods.group.member("app-2");
    await pods.group.until("the incompatible peers to be detected", async () =>
      (await member.cluster()).trouble?.includes("another version of tenure") === true ? true : null,
    );
    expect((await member.ops("/readyz")).status).toBe(503);
    await rm(lease);
    await pods.ready("app-2");
  });

  it("are detected even if neither side trusts the other's certificate", async () => {
    const pods = await Pods.create(true);
    await pods.startAll(FIRST);
    const other = await makeCa();
    await writeTlsDir(pods.group.tlsDir("app-2"), other, await issue(other, { dnsNames: [`app-2.${SERVICE}`] }));
    await pods.replace("app-2", "current");
    expect((await pods.group.member("app-2").cluster()).trouble).toContain("app-0, app-1");
  });

  it("do not block the current version from leading during a rollback", async () => {
    const pods = await Pods.create();
    await pods.startAll("current");
    await pods.terminate("app-2");
    const token = await pods.token();
    await pods.group.emptyDirectory("app-2");
    await pods.start("app-2", FIRST);
    await pods.group.member("app-2").logged(({ event }) => event === "formationWaiting");
    // The old pod cannot lead alone, so it must not prevent the others from bootstrapping a new group.
    for (const name of ["app-0", "app-1"]) await pods.terminate(name);
    for (const name of ["app-0", "app-1"]) await pods.start(name, "current");
    expectHigherToken(await pods.token(), token);
    await pods.replace("app-2", "current");
  });

  it("leave a data directory from which the current version continues with higher tokens", async () => {
    const pods = await Pods.create();
    await copyDirectory(FIRST, pods.group.dataDir("app-0"));
    await pods.start("app-0", "current");
    expectHigherToken(await pods.token(), 261_648_534_770_556);
    expect(await incarnationOf(pods.group.member("app-0"))).toBe("aa36235e3ae983709aa3a2c9e71da8f6");
  });
});
