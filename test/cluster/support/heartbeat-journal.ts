/**
 * Tracks where stubborn.mjs runs, using the heartbeats that it writes to a volume shared by all nodes. The heartbeats
 * of two pods or two tokens must never overlap.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { overlapsOf, workIntervalsOf } from "../../support/singletons.ts";
import { CLUSTER_TIMEOUT_MS, machine, type Namespace } from "./kubernetes.ts";
import { checkSafety } from "../../support/safety.ts";
import { expectNoViolation } from "../../support/violation.ts";
import { waitFor } from "../../support/timeout.ts";

const CLAIM = {
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: { name: "journal" },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } },
};

export class HeartbeatJournal {
  /** The volume and mount for the pods that run the program. */
  static readonly volume = { name: "journal", persistentVolumeClaim: { claimName: "journal" } };
  static readonly mount = { name: "journal", mountPath: "/journal" };

  readonly #namespace: Namespace;
  readonly #directory = mkdtempSync(join(tmpdir(), "tenure-beats-"));
  readonly #journal = join(this.#directory, "beats");
  #last = 0;
  #volumePath: string | null = null;

  private constructor(namespace: Namespace) {
    this.#namespace = namespace;
  }

  static async prepare(namespace: Namespace): Promise<HeartbeatJournal> {
    const heartbeats = new HeartbeatJournal(namespace);
    const claim = join(heartbeats.#directory, "claim.json");
    writeFileSync(claim, JSON.stringify(CLAIM));
    await namespace.kubectl("create", "-f", claim);
    return heartbeats;
  }

  /** Waits until the program and its child run with a new token, checks for overlaps, and returns their location. */
  async next(): Promise<{ readonly pod: string; readonly node: string }> {
    const journal = this.#journal;
    await waitFor(
      async () => {
        await this.#download();
        const span = workIntervalsOf(journal).find(({ token, pids }) => token > this.#last && pids.size > 1);
        if (span === undefined) throw new Error("no program is running with a new token");
        this.#last = span.token;
      },
      CLUSTER_TIMEOUT_MS,
      500,
    );
    expectNoViolation(overlapsOf(journal));
    const heartbeat = readFileSync(journal, "utf8")
      .split("\n")
      .find((line) => line.startsWith(`${this.#last} `));
    const pod = heartbeat?.split(" ").at(-1) ?? "";
    return { pod, node: await this.#namespace.kubectl("get", "pod", pod, "-o", "jsonpath={.spec.nodeName}") };
  }

  /** Checks the whole journal, then deletes the local copy. Call it in afterAll, which also runs after a timeout. */
  async checkAndRemove(): Promise<void> {
    await checkSafety(async () => {
      await this.#download();
      return overlapsOf(this.#journal);
    });
    rmSync(this.#directory, { recursive: true });
  }

  async #download(): Promise<void> {
    if (this.#volumePath === null) {
      const volume = await this.#namespace.kubectl("get", "pvc", "journal", "-o", "jsonpath={.spec.volumeName}");
      // No program has started if the claim is unbound or the file does not exist.
      if (volume === "") return;
      this.#volumePath = await this.#namespace.kubectl("get", "pv", volume, "-o", "jsonpath={.spec.hostPath.path}");
    }
    const read = 'test ! -e "$0" || cat "$0"';
    writeFileSync(this.#journal, await machine("in", "control", "sh", "-c", read, `${this.#volumePath}/beats`));
  }
}
