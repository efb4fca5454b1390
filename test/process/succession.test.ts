/** Rollouts and priority takeovers with real sidecars, including those of the last release. */
import { setTimeout as delay } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import type { LocalGroup } from "../support/local-group.ts";
import { createGroup } from "../support/process-test.ts";
import { unpackProgram } from "../support/last-release.ts";
import { type Leader, MAIN, type Sidecar } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";

/** A long lease and heartbeat interval, so that a stall of the machine causes no change of leader. */
const TIMING = { leaseDuration: "20s", heartbeatInterval: "2s" };

/** The applications of a group. Each polls under a client ID, and resigns when its sidecar drains. */
class Applications {
  /** The pod of each tenure, by token. */
  readonly tenures = new Map<number, Sidecar>();
  readonly #group: LocalGroup;

  constructor(group: LocalGroup) {
    this.#group = group;
  }

  /** Resolves once the pod is ready. Its application starts first, so the pod reports the demand as it joins. */
  async startPod(name: string): Promise<Sidecar> {
    const pod = await this.#group.startMember(name);
    void this.#run(pod);
    await this.#group.until(`${name} to be ready`, async () => (await pod.ops("/readyz")).status === 200 || null);
    return pod;
  }

  /** Waits until the leader has received a reply that the pod sent after it had noticed its application's demand. */
  async untilReported(name: string): Promise<void> {
    const [pod, leader] = [this.#group.member(name), await this.leader()];
    await pod.request("GET", "/leader?client=worker");
    // The pod samples the demand at a heartbeat, and reports it no later than in its reply to the next.
    let [replies, previousMs] = [0, 0];
    const hasReplied = async (): Promise<true | null> => {
      const contactMs = (await leader.cluster()).members.find((member) => member.name === name)?.lastContactMs ?? 0;
      if (contactMs < previousMs) replies += 1;
      previousMs = contactMs;
      return replies >= 2 || null;
    };
    await this.#group.until(`replies from ${name}`, hasReplied);
  }

  async stopPod(name: string): Promise<void> {
    const pod = this.#group.member(name);
    pod.kill("SIGTERM");
    expect(await pod.exited).toMatchObject({ code: 0 });
    await this.#group.emptyDirectory(name);
  }

  async leader(): Promise<Sidecar> {
    return this.#group.until("a leader", () => [...this.tenures.values()].findLast(({ running }) => running) ?? null);
  }

  async #run(pod: Sidecar): Promise<void> {
    let held: number | null = null;
    while (pod.running) {
      try {
        const { token } = JSON.parse((await pod.request("GET", "/leader?client=worker")).text) as Leader;
        if (token !== null) this.tenures.set(token, pod);
        else if (held !== null) await pod.request("POST", "/resign", { body: { token: held } });
        held = token;
      } catch {
        // The sidecar is exiting.
      }
      await delay(50);
    }
  }
}

it("moves leadership once in a rollout with surge of more pods than voters, and at most twice without", async () => {
  const group = await createGroup({ size: 12, ...TIMING });
  const applications = new Applications(group);
  const [old, fresh] = [group.names.slice(0, 6), group.names.slice(6)];
  for (const name of old) await applications.startPod(name);
  const first = await applications.leader();
  const order = [first.name, ...old.filter((name) => name !== first.name)];
  for (const at of [0, 2, 4]) {
    await Promise.all(fresh.slice(at, at + 2).map((name) => applications.startPod(name)));
    if (at === 0) await applications.untilReported(fresh[0] ?? "");
    await Promise.all(order.slice(at, at + 2).map((name) => applications.stopPod(name)));
  }
  const second = await applications.leader();
  expect([...applications.tenures.values()]).toHaveLength(2);
  expect(fresh).toContain(second.name);

  // As in a StatefulSet whose leader is the first pod to be replaced.
  for (const name of [second.name, ...fresh.filter((other) => other !== second.name)]) {
    await applications.stopPod(name);
    await applications.startPod(name);
    if (name === second.name) await applications.untilReported(name);
  }
  await applications.leader();
  expect([...applications.tenures.values()]).toHaveLength(4);
});

it("lets a priority set at run time take over, and hands over to a preferred pod of the last release", async () => {
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  const released = await unpackProgram(directory.path);
  const settings = { TENURE_PRIORITY_TAKEOVER_DELAY: "1s", TENURE_HANDOVER_ON_API_LOSS: "true", TENURE_PRIORITY: "" };
  const group = await createGroup({
    size: 3,
    leaseDuration: "20s",
    heartbeatInterval: "500ms",
    main: (name) => (name === "app-2" ? released : MAIN),
    env: (name): Record<string, string> => (name === "app-2" ? { ...settings, TENURE_PRIORITY: "9" } : settings),
  });
  const applications = new Applications(group);
  const untilTenures = async (count: number): Promise<readonly string[]> => {
    await group.until(`${count} tenures`, () => applications.tenures.size >= count || null);
    return [...applications.tenures.values()].map(({ name }) => name);
  };
  const first = await applications.startPod("app-0");
  await untilTenures(1);
  const second = await applications.startPod("app-1");
  const response = await second.request("PUT", "/priority", { body: { priority: 5 } });
  expect(JSON.parse(response.text)).toEqual({ priority: 5 });
  expect(await untilTenures(2)).toEqual(["app-0", "app-1"]);
  expect(await first.logged(({ event }) => event === "draining")).toMatchObject({ cause: "priority" });
  await applications.startPod("app-2");
  expect(await untilTenures(3)).toEqual(["app-0", "app-1", "app-2"]);
});
