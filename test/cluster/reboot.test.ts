/**
 * The whole cluster reboots, and the pods return with their disks and new addresses. Groups of one, two and three pods
 * with the default settings go through the same reboots.
 */
import { beforeAll, describe, expect, it } from "vitest";
import { expectWithin, waitFor } from "../support/timeout.ts";
import { expectNoViolation } from "../support/violation.ts";
import { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, machine, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = faultSkipReason();
const SIZES = [1, 2, 3];
/** From the time at which the sidecars and DNS are up. A kubelet starts neither before the API server is up. */
const RECOVERY_MS = 15_000;
const POLL_MS = 1_000;

interface PodStatus {
  readonly conditions: readonly {
    readonly type: string;
    readonly status: string;
    readonly lastTransitionTime: string;
  }[];
  readonly initContainerStatuses: readonly { readonly state: { readonly running?: { readonly startedAt: string } } }[];
}

async function statusesOf({ namespace }: Group, ...selection: readonly string[]): Promise<readonly PodStatus[]> {
  const list = await namespace.kubectl("get", "pods", ...selection, "--output=json");
  return (JSON.parse(list) as { items: { status: PodStatus }[] }).items.map(({ status }) => status);
}

/** When all sidecars and one DNS server were up. Throws while the API server shows their state from before `bootMs`. */
async function upAtMs(group: Group, bootMs: number): Promise<number> {
  const sidecars = (await statusesOf(group, "--selector=tenure/group=app"))
    .flatMap(({ initContainerStatuses }) => initContainerStatuses)
    .map(({ state }) => Date.parse(state.running?.startedAt ?? ""));
  const dnsServers = (await statusesOf(group, "--namespace=kube-system", "--selector=k8s-app=kube-dns"))
    .flatMap(({ conditions }) => conditions.filter(({ type, status }) => type === "Ready" && status === "True"))
    .map(({ lastTransitionTime }) => Date.parse(lastTransitionTime));
  expect(dnsServers).not.toEqual([]);
  expect(Math.min(...sidecars, ...dnsServers)).toBeGreaterThan(bootMs);
  return Math.max(...sidecars, Math.min(...dnsServers));
}

/** When an application that polls `/leader` first led after `bootMs`, as Unix time. Throws if none has. */
async function firstClaimMs(group: Group, bootMs: number): Promise<number> {
  const offsetMs = Date.now() - Number(process.hrtime.bigint()) / 1e6;
  const first = (await group.claims()).find(({ fromMs }) => fromMs + offsetMs > bootMs);
  if (first === undefined) throw new Error(`no pod in ${group.namespace.name} has led since the reboot`);
  return first.fromMs + offsetMs;
}

const defer = cleanUpAfterAll();

async function install(size: number): Promise<Group> {
  const group = await Group.prepare(`tenure-reboot-${size}`);
  defer(() => group.checkAndRemove());
  await group.install("StatefulSet", `--set=replicas=${size}`);
  return group;
}

describe.skipIf(reason !== null)(`a reboot of the cluster${reason === null ? "" : ` (${reason})`}`, () => {
  let groups: readonly Group[] = [];

  beforeAll(async () => {
    groups = await Promise.all(SIZES.map(install));
    defer(() => machine("up"));
  });

  it.each([
    ["a power cut", "power-off"],
    ["an orderly shutdown", "shut-down"],
  ])("has a leader soon after %s", async (_, command) => {
    await Promise.all(
      groups.map(({ namespace }) => namespace.kubectl("rollout", "status", "statefulset/app", TIMEOUT_FLAG)),
    );
    await Promise.all(groups.map((group) => group.nextHolder(null)));
    await machine(command);
    const bootMs = Date.now();
    await machine("up");
    const recoveries = groups.map(async (group, index) => {
      const leadsAtMs = await waitFor(() => firstClaimMs(group, bootMs), CLUSTER_TIMEOUT_MS, POLL_MS);
      const elapsedMs = leadsAtMs - (await waitFor(() => upAtMs(group, bootMs), CLUSTER_TIMEOUT_MS, POLL_MS));
      expectNoViolation(await group.violations());
      expectWithin(`the recovery of ${SIZES[index]} pods`, elapsedMs, RECOVERY_MS);
    });
    await Promise.all(recoveries);
  });
});
