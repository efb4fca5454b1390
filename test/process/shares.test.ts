/**
 * Tests shares with real sidecars: 64 partitions across three pods, and a 0.3.0 leader that does not support shares.
 */
import { expect, it, onTestFinished } from "vitest";
import type { LockListResponse, ShareResponse } from "../../src/features/locks/api.ts";
import { sendRequest, json } from "../support/http.ts";
import { createGroup, startGroup } from "../support/process-test.ts";
import { unpackProgram } from "../support/released.ts";
import { MAIN, type Sidecar } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";

const headers = { "content-type": "application/json" };

const share = async ({ ports }: Sidecar, query = "client=a"): Promise<ShareResponse> => {
  const body = '{"of":64}';
  // The lock API guarantees this shape.
  return json(
    await sendRequest({ port: ports.api, method: "PUT", path: `/shares/orders?${query}`, headers, body }),
  ) as ShareResponse;
};

it("64 partitions are rebalanced across three pods as their holders release the revoked ones", async () => {
  const group = await startGroup({ size: 3, leaseDuration: "3s" });
  const leader = await group.untilAgreed();
  const [one, other] = group.othersThan(leader);
  if (one === undefined || other === undefined) throw new Error("expected three members");
  const countsOf = async (pods: readonly Sidecar[]): Promise<readonly number[]> =>
    (await Promise.all(pods.map((pod) => share(pod)))).map(({ locks }) => locks.length);
  await group.until("two pods to have shares", async () => (await countsOf([leader, one])).join() === "32,32" || null);
  const { index } = await share(leader);
  const waiting = share(leader, `client=a&index=${index}&wait=1m`);
  await group.until("the third pod to have a share", async () => {
    for (const pod of [leader, one]) {
      const { locks } = await share(pod);
      for (const { name, token } of locks.filter(({ wanted }) => wanted)) {
        const path = `/locks/${name}/resign?client=a`;
        const body = JSON.stringify({ token });
        expect((await sendRequest({ port: pod.ports.api, method: "POST", path, headers, body })).status).toBe(200);
      }
    }
    return (await share(other)).locks.length === 21 || null;
  });
  expect((await waiting).index, "the rebalance ends a long poll").toBeGreaterThan(index);
  const { locks } = json(await sendRequest({ port: leader.ports.api, path: "/locks" })) as LockListResponse;
  expect(locks?.filter(({ holder }) => holder === other.name)).toHaveLength(21);
  expect(locks).toHaveLength(64);
});

it("under a 0.3.0 leader, an existing process keeps its share and a new process gets old-version", async () => {
  const temporary = await createTemporaryDirectory();
  onTestFinished(() => temporary.remove());
  const old = await unpackProgram("0.3.0", temporary.path);
  const group = await createGroup({ size: 3, leaseDuration: "3s", main: (name) => (name === "app-0" ? MAIN : old) });
  const target = await group.startMember("app-0");
  await Promise.all(["app-1", "app-2"].map((name) => group.startMember(name)));
  await group.untilFormed();
  const lead = async (name: string): Promise<void> => {
    await group.until(`${name} to lead`, async () => {
      const leader = await group.untilAgreed();
      if (leader.name === name) return true;
      const body = JSON.stringify({ to: name });
      await sendRequest({ port: leader.ports.api, method: "POST", path: "/resign", headers, body });
      return null;
    });
  };
  await lead("app-0");
  const { locks } = await group.until("the process to hold all partitions", async () => {
    const response = await share(target);
    return response.locks.length === 64 ? response : null;
  });
  await lead("app-1");
  const until = performance.now() + 8_000;
  while (performance.now() < until) {
    expect((await share(target)).locks).toEqual(locks);
  }
  expect(await share(target, "client=b")).toMatchObject({ locks: [], reason: "old-version" });
});
