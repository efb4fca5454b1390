/** The chart in examples/shared-locks, with programs that report their leadership and their locks to a journal. */
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { CHART, ROOT } from "../../support/chart/helm.ts";
import { Group } from "./group.ts";
import { CODE, IMAGE, TIMEOUT_FLAG } from "./kubernetes.ts";
import type { MutexCall } from "./mutex-load.ts";
import { violationsByLock } from "../../support/oracle.ts";

export const MUTEX_LOAD = ["node", "/opt/load/mutex-load.mjs"];
/** The pods of the group, including those of Jobs. */
export const SELECTOR = "--selector=tenure/group=shop-tenure";

export type Hold = Extract<MutexCall, { token: number }>;

export class Shop {
  readonly group: Group;
  readonly #directory: string;
  readonly #mutexTimeoutMs: number;
  #revision = 0;

  private constructor(group: Group, directory: string, mutexTimeoutMs: number) {
    this.group = group;
    this.#directory = directory;
    this.#mutexTimeoutMs = mutexTimeoutMs;
  }

  /** The journal runs on the first node, which must not be disrupted. */
  static async prepare(name: string, mutexTimeoutMs: number): Promise<Shop> {
    const group = await Group.prepareWithPod(name, "node-1");
    const directory = mkdtempSync(join(tmpdir(), "tenure-shop-"));
    cpSync(join(ROOT, "examples", "shared-locks"), join(directory, "shop"), { recursive: true });
    cpSync(CHART, join(directory, "shop", "charts", "tenure"), { recursive: true });
    const outfile = join(directory, "mutex-load.mjs");
    const entryPoints = [join(import.meta.dirname, "mutex-load.ts")];
    await build({ entryPoints, outfile, bundle: true, platform: "node", format: "esm" });
    await group.namespace.kubectl("create", "configmap", "load", `--from-file=${outfile}`);
    return new Shop(group, directory, mutexTimeoutMs);
  }

  /** Installs the chart or replaces all of its pods, and waits until only the new pods are left. */
  async deploy(values: object, ...args: readonly string[]): Promise<void> {
    const { namespace } = this.group;
    const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
    const common = {
      tenure: { image: { repository, tag } },
      env: [
        { name: "POD", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
        { name: "JOURNAL", value: this.group.journal },
        { name: "TIMEOUT_MS", value: String(this.#mutexTimeoutMs) },
        { name: "REVISION", value: String(++this.#revision) },
      ],
      volumes: ["code", "load"].map((name) => ({ name, configMap: { name } })),
      volumeMounts: [
        { name: "code", mountPath: CODE },
        { name: "load", mountPath: "/opt/load" },
      ],
    };
    const files = [common, values].map((content, index) => {
      const path = join(this.#directory, `values-${index}.json`);
      writeFileSync(path, JSON.stringify(content));
      return `--values=${path}`;
    });
    const old = await this.pods();
    await namespace.helm("upgrade", "--install", "shop", join(this.#directory, "shop"), ...files, ...args);
    for (const name of ["web", "worker"]) {
      await namespace.kubectl("rollout", "status", `deployment/shop-${name}`, TIMEOUT_FLAG);
    }
    if (old.length > 0) await namespace.kubectl("wait", "--for=delete", TIMEOUT_FLAG, "pod", ...old);
  }

  /** Returns the names of the web and worker pods. */
  async pods(): Promise<readonly string[]> {
    const query = ["--selector=app in (shop-web,shop-worker)", "--output=jsonpath={.items[*].metadata.name}"];
    return (await this.group.namespace.kubectl("get", "pods", ...query)).split(" ").filter((name) => name !== "");
  }

  /** Returns the successful mutex calls in chronological order. */
  async holds(): Promise<readonly Hold[]> {
    const calls = await this.group.records<MutexCall>("lock");
    return calls.filter((call) => "token" in call).toSorted((a, b) => a.fromMs - b.fromMs);
  }

  /** Describes each violation of mutual exclusion or token order among the named locks. */
  async violations(): Promise<readonly string[]> {
    return violationsByLock(await this.holds());
  }

  removeFiles(): void {
    rmSync(this.#directory, { recursive: true });
  }
}
