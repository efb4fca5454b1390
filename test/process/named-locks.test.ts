/** Tests named locks with real sidecars: queueing across three pods, and mixed versions. */
import { describe, expect, it, onTestFinished } from "vitest";
import type { LockResponse, LockListResponse } from "../../src/features/locks/api.ts";
import { sendRequest, json } from "../support/http.ts";
import type { LocalGroup } from "../support/local-group.ts";
import { createGroup, startGroup } from "../support/process-test.ts";
import { unpackProgram } from "../support/released.ts";
import { MAIN, type Sidecar } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";

const put = async ({ ports }: Sidecar, name: string, query = ""): Promise<LockResponse> =>
  // The lock API guarantees this shape.
  json(await sendRequest({ port: ports.api, method: "PUT", path: `/locks/${name}/leader?${query}` })) as LockResponse;

const resign = async ({ ports }: Sidecar, name: string, client: string): Promise<number> =>
  (await sendRequest({ port: ports.api, method: "POST", path: `/locks/${name}/resign?client=${client}` })).status;

/** Polls until the lock is acquired. */
const hold = (group: LocalGroup, sidecar: Sidecar, name: string, client: string): Promise<LockResponse> =>
  group.until(`${client} to acquire ${name}`, async () => {
    const response = await put(sidecar, name, `client=${client}`);
    return response.isLeader ? response : null;
  });

describe("a named lock in a group of three", () => {
  it("passes to the next waiter", async () => {
    // With a long lease, the holder keeps its lock even if a busy machine delays its polls by seconds.
    const group = await startGroup({ size: 3, leaseDuration: "3s" });
    const leader = await group.untilAgreed();
    const [one, other] = group.othersThan(leader);
    if (one === undefined || other === undefined) throw new Error("expected three members");
    const first = await hold(group, one, "report", "a");
    const { index } = await put(other, "report", "client=b");
    const waiting = put(other, "report", `client=b&index=${index}&wait=1m`);
    expect(await put(leader, "report", "client=c&try=10s"), "a try-lock fails and names the holder").toMatchObject({
      name: one.name,
    });
    expect(await resign(one, "report", "a")).toBe(200);
    const second = await waiting;
    expect(second.isLeader).toBe(true);
    expect(second.token).toBeGreaterThan(first.token ?? 0);
    const all = json(await sendRequest({ port: leader.ports.api, path: "/locks" })) as LockListResponse;
    expect(all.locks).toEqual([expect.objectContaining({ name: "report", holder: other.name, token: second.token })]);
    expect(await leader.metric('tenure_locks{state="held"}')).toBe(1);
  });
});

describe("a group with pods of version 0.2.0", () => {
  it("grants no named locks until a majority supports them", async () => {
    const temporary = await createTemporaryDirectory();
    onTestFinished(() => temporary.remove());
    const old = await unpackProgram("0.2.0", temporary.path);
    const versions = new Map([["app-0", MAIN]]);
    const group = await createGroup({ size: 3, main: (name) => versions.get(name) ?? old });
    await Promise.all(group.names.map((name) => group.startMember(name)));
    await group.untilFormed();
    const target = group.member("app-0");
    await group.until("the reason old-version", async () => {
      const { reason } = await put(target, "report", "client=a");
      return reason === "old-version" ? true : null;
    });
    for (const name of ["app-2", "app-1"]) {
      versions.set(name, MAIN);
      const member = group.member(name);
      member.kill("SIGTERM");
      expect(await member.exited).toMatchObject({ code: 0 });
      await group.startMember(name);
      await group.untilFormed();
    }
    await hold(group, target, "report", "a");
  });
});
