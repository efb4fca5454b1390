/** Follows the refusals whose remedy is a group for each worker. test/cluster/releases.test.ts follows the guide. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { parse, stringify } from "yaml";
import { at, needs, podOf, render, renderError, Rendering } from "../support/chart/helm.ts";
import { runInject } from "../support/inject.ts";
import { edit, wrap } from "./support/created-chart.ts";
import { isSupplied, RUN, running } from "./support/short-form.ts";
import { account, documents, KEPT, workload, writeChart } from "./support/wrapped-chart.ts";

const worker = (name: string, ...options: readonly string[]): string =>
  workload(name, {
    podMetadata: { labels: { app: name, "tenure/verify-rollouts": "true" } },
    pod: { containers: running({ command: [RUN, ...options, "--", name] }) },
  });

function expectTwoGroups(rendering: Rendering): void {
  const workers = ["mailer", "indexer"].map((name) => rendering.get("Deployment", name));
  const groups = workers.map((each) => at(podOf(each), "metadata", "labels", "tenure/group"));
  expect(workers.filter((each) => isSupplied(each))).toHaveLength(2);
  expect(new Set(groups).size).toBe(2);

  const names = rendering.objects.map(({ kind, metadata }) => `${kind}/${metadata.name}`);
  expect(names).toEqual([...new Set(names)]);
}

describe("a second worker", () => {
  needs("helm");
  const directory = mkdtempSync(join(tmpdir(), "tenure-groups-"));
  afterAll(() => rmSync(directory, { recursive: true }));

  function chartWith(indexer: string, context = "."): string {
    const text = wrap(indexer).replaceAll("shop.deployment", "shop.indexer").replace("(list . ", `(list ${context} `);
    return writeChart(directory, { "web.yaml": wrap(worker("mailer")), "indexer.yaml": text });
  }

  it("gets its own group from the lines that the chart prints", () => {
    expect(renderError({ chart: chartWith(worker("indexer", "--lock=indexer")) })).toContain("a group of its own");
    const message = renderError({ chart: chartWith(worker("indexer")) });
    const alias = parse(/`(alias: .*?)`/u.exec(message)?.[1] ?? "") as object;

    const chart = chartWith(worker("indexer"), message.split("\n\n")[1]);
    edit(join(chart, "Chart.yaml"), (text) => {
      const metadata = parse(text) as { readonly dependencies: readonly object[] };
      const dependencies = metadata.dependencies.flatMap((each) => [each, { ...each, ...alias }]);
      return stringify({ ...metadata, dependencies });
    });
    expectTwoGroups(render({ chart }));
  });

  it("gets its own group from the option that tenure inject prints", async () => {
    const input = documents(account(KEPT), worker("mailer"), worker("indexer"));
    const first = ["--group=lock", "--workload=mailer"];
    const { status, stderr } = await runInject(input, [...first, "--workload=indexer"]);
    expect(status).toBe(1);
    const group = /`(--group=.*?)`/u.exec(stderr)?.[1] ?? "";

    const once = await runInject(input, first);
    const twice = await runInject(once.stdout, [group, "--workload=indexer"]);
    expectTwoGroups(new Rendering(twice.stdout));
  });
});
