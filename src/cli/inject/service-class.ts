/** Finds pods whose quality of service class the sidecar would lower. The chart has the same rules. */
import { isDeepStrictEqual } from "node:util";
import DEFAULT_GROUP from "./default-group.json" with { type: "json" };
import { fieldOf, isEmpty } from "./document.ts";
import { createGroup, type Group } from "./group.ts";
import type { Report } from "./report.ts";
import type { Container } from "./schemas.ts";
import { allContainers, type Workload } from "./workload.ts";

const DECIMAL = { "": 1, m: 1e-3, k: 1e3, M: 1e6, G: 1e9, T: 1e12 };
const FACTORS: Readonly<Record<string, number>> = { ...DECIMAL, Ki: 2 ** 10, Mi: 2 ** 20, Gi: 2 ** 30, Ti: 2 ** 40 };

/** Returns NaN for anything but a quantity. */
function thousandthsOf(quantity: unknown): number {
  const [, number, unit = ""] = /^(.*\d)([a-z]*)$/iu.exec(String(quantity)) ?? [];
  return Math.round(Number(number) * (FACTORS[unit] ?? Number.NaN) * 1_000);
}

function isGuaranteed(container: Container): boolean {
  return ["cpu", "memory"].every((name) => {
    const limit = fieldOf(container, "resources", "limits", name);
    const request = fieldOf(container, "resources", "requests", name) ?? limit;
    return thousandthsOf(limit) > 0 && thousandthsOf(request) === thousandthsOf(limit);
  });
}

/** The command never sets a CPU limit itself, because a low one loses locks, and a high one can exceed a quota. */
export function checkServiceClass({ pod, title }: Workload, { sidecar }: Group, report: Report): void {
  // Resources of the whole pod would determine its class.
  if (!isEmpty(pod.spec.resources) || !allContainers(pod).every(isGuaranteed)) return;
  const standard = createGroup(DEFAULT_GROUP, { name: "default", namespace: undefined, image: undefined }).sidecar;
  if (!isDeepStrictEqual(fieldOf(sidecar, "resources"), fieldOf(standard, "resources"))) return;

  const problem = "The pods are Guaranteed, and the sidecar's default resources would make them Burstable.";
  const amounts = '{ cpu: "1", memory: 256Mi }';
  const values = `sidecar: { resources: { requests: ${amounts}, limits: ${amounts} } }`;
  const steps = `run \`echo '${values}' > tenure-resources.yaml\`, and add --values=tenure-resources.yaml`;
  const remedy = `To keep the class, ${steps} to the options. A low CPU limit can cause failovers.`;
  report.found("guaranteed", title, `${problem} ${remedy} To accept Burstable, pass --ignore=guaranteed.`);
}
