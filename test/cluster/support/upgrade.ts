/** The rolling updates between the last release and this version, as docs/operations/upgrading.md gives them. */
import { expect } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import type { ClusterResponse } from "../../../src/ports/application.ts";
import { CHART } from "../../support/chart/helm.ts";
import { RELEASED_VERSION, releasedPath } from "../../support/last-release.ts";
import { waitFor } from "../../support/timeout.ts";
import type { Group } from "./group.ts";
import { CLUSTER_TIMEOUT_MS, IMAGE, loadLastRelease, TIMEOUT_FLAG } from "./kubernetes.ts";

export interface Rollout {
  readonly step: string;
  readonly command: readonly string[];
  readonly version: string;
}

const UPGRADE = ["upgrade", "app", CHART, "--reset-then-reuse-values", `--set=image.tag=${IMAGE.split(":").at(-1)}`];

export const ROLLOUTS: readonly Rollout[] = [
  { step: "upgrade", command: UPGRADE, version: manifest.version },
  { step: "rollback", command: ["rollback", "app", "1"], version: RELEASED_VERSION },
  { step: "second-upgrade", command: UPGRADE, version: manifest.version },
];

export async function installLastRelease(group: Group, ...args: readonly string[]): Promise<void> {
  const image = `--set=image.tag=${await loadLastRelease()}`;
  await group.installChart(releasedPath("chart.tar.gz"), "StatefulSet", image, ...args);
}

/** Returns once all three members have the new version. */
export async function roll({ namespace }: Group, { command, version }: Rollout): Promise<void> {
  await namespace.helm(...command, "--wait", TIMEOUT_FLAG);
  await namespace.kubectl("rollout", "status", "statefulset/app", TIMEOUT_FLAG);

  const isComplete = async (): Promise<void> => {
    const { members } = (await namespace.get("app-0", "/cluster")) as ClusterResponse;
    expect(members.map((member) => member.version)).toEqual([version, version, version]);
  };
  await waitFor(isComplete, CLUSTER_TIMEOUT_MS, 1_000);
}
