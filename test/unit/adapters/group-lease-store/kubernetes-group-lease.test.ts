/** Tests how the group lease maps to a Lease object, and how external changes to that object are handled. */
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { messageOf } from "../../../../src/base/errors.ts";
import { MAX_LOG_TEXT_LENGTH } from "../../../../src/base/limits.ts";
import { KUBERNETES_HEDGE_DELAY_MS } from "../../../../src/adapters/kubernetes/hedged-request.ts";
import { openKubernetesGroupLease } from "../../../../src/adapters/group-lease-store/kubernetes.ts";
import type { GroupLeaseStore, GroupRecord } from "../../../../src/ports/group-lease.ts";
import type { Observer } from "../../../../src/ports/observer.ts";
import { type KubernetesServer, startKubernetesServer } from "../../../support/kubernetes-server.ts";
import { suspendTimers } from "../../../support/suspend-timers.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../../support/temporary-directory.ts";

const LEASES = "/apis/coordination.k8s.io/v1/namespaces/test/leases";
const PATH = `${LEASES}/app-tenure`;
const GROUP_ID = "0123456789abcdef0123456789abcdef";
const RECORD: GroupRecord = {
  groupId: GROUP_ID,
  tokenBase: 268_435_456,
  isReleased: false,
  durationMs: 300_000,
  leader: "[fd00::7]:7400",
  holder: { name: "app-0", token: 268_435_460 },
};
const ANNOTATIONS = { "tenure/group": GROUP_ID, "tenure/token-base": "268435456", "tenure/released": "false" };

describe("KubernetesGroupLease", () => {
  let directory: TemporaryDirectory;
  let server: KubernetesServer;
  let lease: GroupLeaseStore;

  const open = (group = "app"): Promise<GroupLeaseStore> =>
    openKubernetesGroupLease({ name: "app-tenure", group, root: directory.path });
  const put = (annotations: object, spec: object): void => {
    server.objects.set(PATH, { metadata: { name: "app-tenure", uid: "u", resourceVersion: "7", annotations }, spec });
  };

  beforeEach(async () => {
    suspendTimers(KUBERNETES_HEDGE_DELAY_MS);
    directory = await createTemporaryDirectory();
    server = await startKubernetesServer(directory.path);
    for (const [name, value] of Object.entries(server.env)) vi.stubEnv(name, value);
    lease = await open();
  });
  afterEach(async () => {
    vi.unstubAllEnvs();
    await server.close();
    await directory.remove();
  });

  it("changes the Lease with every renewal, even if the wall clock has not advanced", async () => {
    vi.useFakeTimers({ toFake: ["Date"] });
    onTestFinished(() => void vi.useRealTimers());
    let version = await lease.write(RECORD, null);
    for (let renewals = 0; renewals < 3; renewals += 1) {
      const before = server.objects.get(PATH)?.["spec"];
      version = await lease.write(RECORD, version);
      expect(server.objects.get(PATH)?.["spec"]).not.toEqual(before);
    }
  });

  it("writes a standard Lease with the label of the group's pods", async () => {
    await lease.write(RECORD, null);
    expect(server.objects.get(PATH)).toMatchObject({
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: {
        labels: { "tenure/group": "app", "velero.io/exclude-from-backup": "true" },
        annotations: { ...ANNOTATIONS, "tenure/leader": "[fd00::7]:7400", "tenure/token": "268435460" },
      },
      spec: { holderIdentity: "app-0", leaseDurationSeconds: 300, leaseTransitions: 1 },
    });
    const micros = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$/;
    for (const field of ["acquireTime", "renewTime"]) {
      expect(server.objects.get(PATH)).toHaveProperty(`spec.${field}`, expect.stringMatching(micros));
    }
  });

  it("increments leaseTransitions for each new token", async () => {
    const holders = [null, { name: "app-0", token: 5 }, { name: "app-0", token: 5 }, null, { name: "app-0", token: 6 }];
    const specs: unknown[] = [];
    let version: string | null = null;
    for (const holder of holders) {
      version = await lease.write({ ...RECORD, holder }, version);
      specs.push(server.objects.get(PATH)?.["spec"]);
    }
    expect(specs).toMatchObject([{}, ...[1, 1, 1, 2].map((leaseTransitions) => ({ leaseTransitions }))]);
  });

  it.each([
    ["applies if it was written with the last renewal", "2026-01-01T00:00:00.123000Z", 500, 500],
    ["is replaced by the fixed range once an older version has renewed", "2026-01-01T00:00:09.000000Z", 500, 2 ** 36],
    ["applies if an operator has raised it above that range", "2026-01-01T00:00:09.000000Z", 2 ** 40, 2 ** 40],
  ])("has a token ceiling that %s", async (_, renewTime, written, expected) => {
    const ceiling = {
      "tenure/token-ceiling": String(RECORD.tokenBase + written),
      "tenure/token-ceiling-time": "2026-01-01T00:00:00.123000Z",
    };
    put({ ...ANNOTATIONS, ...ceiling }, { leaseDurationSeconds: 300, renewTime });
    expect((await lease.read())?.record?.tokenCeiling).toBe(RECORD.tokenBase + expected);
  });

  it.each(["2.624e+14", "", "-1", String(2 ** 53 - 1)])("refuses the token ceiling %j, and names it", async (text) => {
    put({ ...ANNOTATIONS, "tenure/token-ceiling": text }, { leaseDurationSeconds: 300 });
    await expect(lease.read()).rejects.toThrow(`tenure/token-ceiling of the Lease app-tenure is "${text}": set it to`);
  });

  it("accepts spaces around the token ceiling", async () => {
    put({ ...ANNOTATIONS, "tenure/token-ceiling": ` ${2 ** 50}\n` }, { leaseDurationSeconds: 300 });
    expect((await lease.read())?.record?.tokenCeiling).toBe(2 ** 50);
  });

  it("stores the longest lease duration only while the group lease is released", async () => {
    const released = await lease.write({ ...RECORD, isReleased: true, longestLeaseMs: 60_000 }, null);
    await lease.write(RECORD, released);
    expect(server.objects.get(PATH)).not.toHaveProperty(["metadata", "annotations", "tenure/longest-lease-ms"]);
  });

  it("preserves foreign annotations, and requests only its own object", async () => {
    put({ mine: "yes" }, {});
    const object = await lease.read();
    await lease.write(RECORD, object?.version ?? null);
    expect(server.objects.get(PATH)).toMatchObject({ metadata: { uid: "u", annotations: { mine: "yes" } } });
    expect(server.requests).toEqual([`GET ${PATH}`, `PATCH ${PATH}`]);
  });

  it("does not update an object with another uid, even if the resourceVersion matches", async () => {
    put({}, {});
    expect(await lease.write(RECORD, "other/7")).toBeNull();
    expect(await lease.write(RECORD, "u/7")).not.toBeNull();
  });

  it("does not modify a Lease that belongs to another election", async () => {
    put({}, { holderIdentity: "app-1", leaseDurationSeconds: 15 });
    await expect(lease.read()).rejects.toMatchObject({ code: "group_lease_foreign" });
    await expect(lease.read()).rejects.toThrow("choose another name in TENURE_GROUP_LEASE");
    expect(await lease.write(RECORD, null)).toBeNull();
    expect(server.objects.get(PATH)).toMatchObject({ spec: { holderIdentity: "app-1" } });
  });

  it.each([
    ["a blank object", {}, {}],
    ["no duration", ANNOTATIONS, {}],
    [
      "a token base that is not an integer",
      { ...ANNOTATIONS, "tenure/token-base": "1e9" },
      { leaseDurationSeconds: 15 },
    ],
    ["a malformed group ID", { ...ANNOTATIONS, "tenure/group": "x" }, { leaseDurationSeconds: 15 }],
  ])("returns no record for %s", async (_, annotations, spec) => {
    put(annotations, spec);
    expect(await lease.read()).toEqual({ version: "u/7", record: null });
  });

  it("reports the missing permission", async () => {
    server.intercept = (_, response) => {
      response.writeHead(403).end('{"kind":"Status","message":"app cannot get leases"}');
      return true;
    };
    await expect(lease.read()).rejects.toMatchObject({
      code: "group_lease_unavailable",
      message: `GET ${PATH}: 403, app cannot get leases`,
    });
  });

  it("gives the whole fix in one log line if the pod has no service account token", async () => {
    const name = "a".repeat(253);
    const root = `${directory.path}/none`;
    const message = await openKubernetesGroupLease({ name, group: "app", root }).then(() => "opened", messageOf);
    expect(message).toContain("automountServiceAccountToken: true");
    expect(message).toContain(`"get" and "patch" on the Lease ${name}, and "create" on leases`);
    expect(message.replace(root, "").length).toBeLessThanOrEqual(MAX_LOG_TEXT_LENGTH);
  });

  it("reports each deletion or replacement of the Lease once", async () => {
    const observer = { observe: vi.fn<Observer["observe"]>() };
    const store = await openKubernetesGroupLease({ name: "app-tenure", group: "app", root: directory.path, observer });
    await store.read();
    await store.write(RECORD, await store.write(RECORD, null));
    expect(observer.observe).not.toHaveBeenCalled();
    put(ANNOTATIONS, { leaseDurationSeconds: 300 });
    await store.read();
    server.objects.delete(PATH);
    await store.read();
    await store.read();
    await store.write(RECORD, null);
    const fault = { kind: "fault", code: "group_lease_replaced" };
    expect(observer.observe.mock.calls).toMatchObject([[fault], [fault]]);
  });

  it("truncates a long group name to a valid label value", async () => {
    await (await open(`${"a".repeat(62)}.${"b".repeat(100)}`)).write(RECORD, null);
    expect(server.objects.get(PATH)).toMatchObject({ metadata: { labels: { "tenure/group": "a".repeat(62) } } });
  });
});
