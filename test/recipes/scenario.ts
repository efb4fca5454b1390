/** Runs a recipe in three pods with real sidecars, and subjects it to a transfer, a hang and a crash. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { LocalGroup } from "../support/local-group.ts";
import { MAIN, type Sidecar } from "../support/sidecar.ts";
import { Singleton } from "../support/singletons.ts";
import { HANG_TIMEOUT_MS } from "../support/timeout.ts";
import { type Application, type Recipe } from "./recipe.ts";

const TENURE_RUN = join(MAIN, "..", "tenure-run");
const REQUEST_INTERVAL_MS = 400;

interface Pod {
  readonly sidecar: Sidecar;
  readonly run: Singleton;
}

const addressOf = (name: string): string => name.replace("app-", "127.0.1.1");
const startsOf = ({ run }: Pod): readonly number[] =>
  [...run.output.matchAll(/acquired the lock with token (\d+)/gu)].map(([, token]) => Number(token));

class Scenario {
  readonly pods: Pod[] = [];
  readonly #group: LocalGroup;
  readonly #application: Application;

  constructor(group: LocalGroup, application: Application) {
    this.#group = group;
    this.#application = application;
  }

  async run(): Promise<void> {
    const { outage } = this.#application;
    await this.#step("start", 1, () => {
      for (const sidecar of this.#group.members) this.#startContainer(sidecar);
      return Promise.resolve();
    });
    if (outage !== undefined) await this.#step(outage.title, 0, () => outage.run());
    await this.#step("transfer", 1, (leader) => this.#transfer(leader()));
    await this.#step("hang", 1, (leader) => this.#hang(leader()));
    await this.#step("crash of the pod", 1, (leader) => {
      leader().run.kill("SIGKILL");
      return leader().sidecar.crash();
    });
    console.log(`  ${this.#application.verify()}`);
  }

  #startContainer(sidecar: Sidecar): void {
    const env = { ...this.#application.env, TENURE_POD_IP: addressOf(sidecar.name) };
    const run = new Singleton([TENURE_RUN, ...this.#application.args], `http://127.0.0.1:${sidecar.ports.api}`, env);
    this.pods.push({ sidecar, run });
  }

  #tokens(): readonly number[] {
    return this.pods.flatMap((pod) => startsOf(pod));
  }

  #leader(): Pod {
    const token = Math.max(...this.#tokens());
    return this.pods.find((pod) => startsOf(pod).includes(token)) ?? assert.fail("no program has started");
  }

  /** Applies a fault, and expects new work after exactly `starts` starts of the program. */
  async #step(title: string, starts: number, fault: (leader: () => Pod) => Promise<void>): Promise<void> {
    const [expected, startMs] = [this.#tokens().length + starts, performance.now()];
    await fault(() => this.#leader());
    await this.#group.until("the program to start", () => this.#tokens().length >= expected || null, HANG_TIMEOUT_MS);
    const [standby] = this.#group.othersThan(this.#leader().sidecar);
    await this.#application.work(addressOf(standby?.name ?? assert.fail("no standby pod is left")));
    assert.equal(this.#tokens().length, expected, "the program was restarted needlessly");
    console.log(`  ${title}: new work after ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
  }

  async #transfer(leader: Pod): Promise<void> {
    const failures: unknown[] = [];
    const requests: Promise<unknown>[] = [];
    const send = (): void => {
      const work = this.#application.work(addressOf(`app-${requests.length % 3}`));
      requests.push(work.catch((error: unknown) => failures.push(error)));
    };
    const timer = this.#application.isServer === true ? setInterval(send, REQUEST_INTERVAL_MS) : undefined;
    if (timer !== undefined) await delay(3 * REQUEST_INTERVAL_MS);
    assert.equal((await leader.sidecar.request("POST", "/transfer")).status, 200);
    assert.doesNotMatch(leader.run.output, /tenure-run: killing/u);
    if (timer === undefined) return;
    await this.#application.work(addressOf(leader.sidecar.name));
    clearInterval(timer);
    await Promise.all(requests);
    assert.deepEqual(failures, []);
    console.log(`  transfer: none of ${requests.length} requests failed`);
  }

  async #hang({ sidecar, run }: Pod): Promise<void> {
    // The program is the first child of tenure-run's main thread.
    const children = `/proc/${run.pid}/task/${run.pid}/children`;
    process.kill(Number.parseInt(readFileSync(children, "utf8"), 10), "SIGSTOP");
    await this.#group.until("a failed probe", () => /because its \w+ probe/u.exec(run.output), HANG_TIMEOUT_MS);
    assert.equal(await run.exited, 137);
    this.#startContainer(sidecar);
  }
}

export async function runScenario(recipe: Recipe): Promise<void> {
  const env = (name: string): Record<string, string> => ({
    TENURE_PEER_HOST: addressOf(name),
    TENURE_DRAIN_TIMEOUT: "30s",
  });
  const group = await LocalGroup.start({ size: 3, leaseDuration: "5s", heartbeatInterval: "1s", env });
  let scenario: Scenario | undefined;
  try {
    scenario = new Scenario(group, await recipe.prepare(group.directory));
    await scenario.run();
  } catch (error) {
    for (const { sidecar, run } of scenario?.pods ?? [])
      console.error(`--- ${sidecar.name}\n${run.output.slice(-3000)}`);
    throw error;
  } finally {
    await group.stop();
  }
}
