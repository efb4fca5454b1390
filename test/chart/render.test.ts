/**
 * Snapshots of the rendered chart, which make every change to its output visible. After an intended change, run `npx
 * vitest run test/chart/render -u`.
 */
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { type RenderOptions, CHART, needs, render, ROOT, runHelm } from "../support/chart/helm.ts";

const SNAPSHOTS = join(ROOT, "test", "chart", "snapshots");

/** The output for these values nearly equals the default, so their snapshots contain only the differences. */
const VARIANTS: Readonly<Record<string, RenderOptions>> = {
  ha: { preset: "ha" },
  deployment: { values: { workload: { kind: "Deployment", ports: [{ containerPort: 8080 }] } } },
  plain: { values: { sidecar: { native: false } }, kubernetes: "1.28.0" },
};

const CASES: Readonly<Record<string, RenderOptions>> = {
  default: {},
  "cert-manager": { values: { tls: { mode: "cert-manager" } } },
  application: {
    values: {
      image: { repository: "images.example.org/tenure", digest: `sha256:${"0".repeat(64)}` },
      networkPolicy: { enabled: true, opsFrom: [{ namespaceSelector: { matchLabels: { team: "watch" } } }] },
      tls: { mode: "secret", secretName: "shop-certificates" },
      workload: {
        image: "images.example.org/shop:1.0.0",
        args: ["--serve"],
        env: [{ name: "LOCK", value: "http://127.0.0.1:4040" }],
        ports: [{ name: "http", containerPort: 8080 }],
        readinessProbe: { httpGet: { path: "/", port: "http" } },
        resources: { requests: { cpu: "100m" } },
      },
    },
  },
};

describe("the chart", () => {
  needs("helm");

  it.each(Object.entries(CASES).map(([name, input]) => ({ name, input })))(
    "renders: $name",
    async ({ name, input }) => {
      await expect(render(input).stable).toMatchFileSnapshot(join(SNAPSHOTS, `${name}.yaml`));
    },
  );

  it.each(Object.entries(VARIANTS))("renders: %s", async (name, input) => {
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const base = join(directory.path, "default.yaml");
    writeFileSync(base, render({}).stable);
    const { stdout } = spawnSync("diff", ["-U1", base, "-"], { input: render(input).stable, encoding: "utf8" });
    // File names and line numbers would change for unrelated reasons.
    const hunks = stdout.slice(stdout.indexOf("@@")).replaceAll(/^@@.*/gmu, "@@");
    await expect(hunks).toMatchFileSnapshot(join(SNAPSHOTS, `${name}.diff`));
  });

  it.each([[], ["-f", join(CHART, "values-ha.yaml")]])("passes helm lint %s", (...args) => {
    expect(runHelm(["lint", "--strict", CHART, ...args])).toMatchObject({ status: 0 });
  });

  it("passes the low-latency preset on to the sidecar", () => {
    const { stdout } = runHelm(["template", "app", CHART, "-f", join(CHART, "values-low-latency.yaml")]);
    expect(stdout).toMatch(/name: TENURE_LEASE_DURATION\s+value: "?550ms\b/u);
    expect(stdout).toMatch(/name: TENURE_MAX_LEASE_STRETCH\s+value: "?15\b/u);
    expect(stdout).toMatch(/name: TENURE_RENEWAL_TIMEOUT\s+value: "?4s\b/u);
  });

  it("prints the next steps in its notes", () => {
    const notes = (args: readonly string[]): string =>
      runHelm(["install", "app", CHART, "--dry-run=client", ...args]).stdout.split("NOTES:")[1] ?? "";
    expect(notes([])).toContain("kubectl -n default rollout status statefulset/app");
    expect(notes([])).toContain("an example worker runs beside the sidecar");
    expect(notes(["--set", "workload.image=shop:1.0.0"])).not.toContain("example worker");
    expect(notes([])).toContain("kubectl -n default get lease app-peers");
    expect(notes(["--set", "workload.enabled=false"])).toContain("kubectl -n default get lease app-peers");
    expect(notes(["--set", "tls.mode=none"])).toContain("can become the leader");
    expect(notes([])).not.toContain("Warning");
  });
});
