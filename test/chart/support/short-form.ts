/** Builds containers that start /opt/tenure/tenure-run, and judges the pods that the routes make of them. */
import { at, environmentOf, type KubeObject, podSpecOf, sidecarOf } from "../../support/chart/helm.ts";

export const RUN = "/opt/tenure/tenure-run";
export const HOURLY = [RUN, "--lock=report", "--schedule", "0 * * * *"];
export const WEB = { command: ["/app/web"], readinessProbe: { tcpSocket: { port: 80 } } };

interface Named {
  readonly name: string;
}

interface Words {
  readonly command?: readonly string[];
  readonly args?: readonly string[];
}

interface Container extends Named, Words {
  readonly env?: readonly (Named & { readonly value?: string })[];
  readonly volumeMounts?: readonly (Named & { readonly mountPath: string })[];
}

interface PodSpec {
  readonly initContainers: readonly Container[];
  readonly containers: readonly Container[];
  readonly volumes: readonly Named[];
}

const wordsOf = ({ command = [], args = [] }: Words): string[] => [...command, ...args];
const hasUniqueNames = (items: readonly Named[]): boolean =>
  new Set(items.map(({ name }) => name)).size === items.length;

export function scheduled(...options: readonly string[]): Words {
  return { command: [RUN], args: [...HOURLY.slice(1), ...options, "--", "/app/report"] };
}

/** Gives each container a name and an image. */
export function running(...containers: readonly Words[]): Container[] {
  return containers.map((each, index) => ({ name: `app-${index}`, image: "app", ...each }));
}

/** The pod of "Copying tenure-run by hand", with this name for the init container and the volume. */
export function byHand(name: string, ...containers: readonly Words[]): PodSpec {
  const volumeMounts = [{ name, mountPath: "/opt/tenure" }];
  const copy = { name, image: "tenure", args: ["copy-run", "/opt/tenure"], volumeMounts };
  const volume = { name, emptyDir: {} };
  return {
    initContainers: [copy],
    containers: running(...containers).map((each) => (wordsOf(each)[0] === RUN ? { ...each, volumeMounts } : each)),
    volumes: [volume],
  };
}

/**
 * Whether the pod is valid, and each container that starts tenure-run finds it, has these variables, and has no probe.
 * Every other container of the application must have no variables and no mounts.
 */
export function isSupplied(
  workload: KubeObject,
  variables: Readonly<Record<string, string | undefined>> = {},
): boolean {
  const { initContainers, containers, volumes } = podSpecOf(workload) as PodSpec;
  const all = [...initContainers, ...containers];
  const volumeOf = ({ volumeMounts }: Container): string | undefined =>
    volumeMounts?.find(({ mountPath }) => mountPath === "/opt/tenure")?.name;
  const [copy, ...otherCopies] = initContainers.filter((each) => wordsOf(each).includes("copy-run"));
  if (copy === undefined || otherCopies.length > 0 || !hasUniqueNames(all) || !hasUniqueNames(volumes)) return false;

  const isRight = (container: Container, index: number): boolean => {
    if (container === copy || container.name === "tenure") return true;
    if (wordsOf(container)[0] !== RUN) return container.env === undefined && container.volumeMounts === undefined;
    const env = new Map(container.env?.map(({ name, value }) => [name, value]));
    return (
      all.indexOf(copy) < index &&
      volumeOf(container) === volumeOf(copy) &&
      hasUniqueNames(container.env ?? []) &&
      env.has("TENURE_POD_IP") &&
      Object.entries({ TENURE_URL: "http://127.0.0.1:4040", ...variables }).every(
        ([key, value]) => env.get(key) === value,
      ) &&
      !Object.keys(container).some((key) => key.endsWith("Probe"))
    );
  };
  return volumes.some((each) => each.name === volumeOf(copy) && "emptyDir" in each) && all.every(isRight);
}

/** Whether the pod has this grace period, and its sidecar this drain timeout. */
export function stopsIn(workload: KubeObject, seconds: number, drainTimeout?: string): boolean {
  return (
    at(podSpecOf(workload), "terminationGracePeriodSeconds") === seconds &&
    hasUniqueNames(at(sidecarOf(workload), "env") as Named[]) &&
    environmentOf(workload, "web")["TENURE_DRAIN_TIMEOUT"] === drainTimeout
  );
}

/** The first container's new options, with their parsed values. It is null if any other word has changed. */
export function optionsOf(workload: KubeObject, original: Words): Record<string, unknown> | null {
  const [, ...own] = wordsOf(original);
  const [first, ...words] = wordsOf(at(podSpecOf(workload), "containers", 0) as Words);
  if (first !== RUN || words.splice(-own.length).join("\n") !== own.join("\n")) return null;
  const entries = words.map((word) => [
    word.slice(2, word.indexOf("=")),
    JSON.parse(word.slice(word.indexOf("=") + 1)) as unknown,
  ]);
  return Object.fromEntries(entries) as Record<string, unknown>;
}
