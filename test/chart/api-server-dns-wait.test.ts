/** Checks which upgrades wait for DNS caches to expire. test/cluster/upgrade.test.ts runs such an upgrade. */
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { toolSkipReason } from "../../scripts/tools.ts";
import { RELEASED } from "../compat/released/support/versions.ts";
import { ApiServer } from "./support/api-server.ts";
import { CHART, needs } from "../support/chart/helm.ts";

const TOOLS_NEEDED = ["helm", "etcd", "kube-apiserver"] as const;

interface StatefulSet {
  readonly metadata: { readonly managedFields: { subresource?: string; time: string }[] };
  readonly spec: object;
}

describe("the hook that waits for DNS", () => {
  needs(...TOOLS_NEEDED);
  let server: ApiServer;

  beforeAll(async () => {
    if (toolSkipReason(...TOOLS_NEEDED) !== null) return undefined;
    server = await ApiServer.start();
    return () => server.stop();
  });

  async function request(method: string, path: string, object?: object): Promise<StatefulSet> {
    const { status, body } = await server.request(method, path, object);
    expect(status, body).toBe(200);
    return JSON.parse(body) as StatefulSet;
  }

  /** Writes the status as the controller does, and then backdates that write. */
  async function reportPods(path: string, ageSeconds: number): Promise<void> {
    const set = await request("PUT", `${path}/status`, { ...(await request("GET", path)), status: { replicas: 3 } });
    for (const entry of set.metadata.managedFields) {
      if (entry.subresource === "status") entry.time = new Date(Date.now() - ageSeconds * 1_000).toISOString();
    }
    // The API server ignores an update that changes only these times.
    await request("PUT", path, { ...set, spec: { ...set.spec, revisionHistoryLimit: 7 } });
  }

  it.for([
    { version: "0.1.0-cf04f66", name: "app-tenure", ageSeconds: 30, waits: true },
    { version: "0.1.0-cf04f66", name: "app-tenure", ageSeconds: 150, waits: false },
    { version: "0.1.0-dfe0d0e", name: "app", ageSeconds: 0, waits: false },
    { version: "0.12.0", name: "app", ageSeconds: 0, waits: false },
  ])("runs only for new pods of cf04f66 ($version, $ageSeconds s)", async ({ version, name, ageSeconds, waits }) => {
    const namespace = `from-${version.replaceAll(".", "-")}-${ageSeconds}`;
    const released = join(RELEASED, version, "chart.tar.gz");
    server.helm(namespace, "install", "app", released, "--create-namespace", "--no-hooks");
    await reportPods(`/apis/apps/v1/namespaces/${namespace}/statefulsets/${name}`, ageSeconds);

    const output = server.helm(namespace, "upgrade", "app", CHART, "--reuse-values", "--dry-run=server");
    expect(output.includes(`name: ${name}-dns-wait`)).toBe(waits);
  });
});
