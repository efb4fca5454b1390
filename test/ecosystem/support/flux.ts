/** Flux's helm-controller and kustomize-controller. Their source is an ExternalArtifact that the test serves. */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect } from "vitest";
import type { Namespace } from "../../cluster/support/kubernetes.ts";
import { at } from "../../support/chart/helm.ts";
import { type Defer, installDefinitions, kubectl, startComponent, until } from "./components.ts";

export const CONTROLLERS = ["helm-controller", "kustomize-controller"] as const;
export type Controller = (typeof CONTROLLERS)[number];
export const SOURCE = { kind: "ExternalArtifact", name: "source" };

const FLAGS = ["--feature-gates=ExternalArtifact=true", "--metrics-addr=0", "--health-addr=0"];

export const apply = (namespace: Namespace, object: object): Promise<string> =>
  kubectl(["apply", `--namespace=${namespace.name}`, "--filename=-"], JSON.stringify(object));

/** Waits until Flux has reconciled the object's current form, and its status has the expected fields. */
export function untilReady(namespace: Namespace, name: string, expected: object): Promise<void> {
  return until(async () => {
    const object: unknown = JSON.parse(await namespace.kubectl("get", name, "-o=json"));
    const conditions = at(object, "status", "conditions") as readonly { readonly type: string }[];
    const ready = conditions.find(({ type }) => type === "Ready");
    const observedGeneration = at(object, "metadata", "generation");
    expect(ready, String(at(ready, "message"))).toMatchObject({ status: "True", observedGeneration });
    // The condition can have the new generation before the controller has acted on it.
    expect(at(object, "status")).toMatchObject({ observedGeneration, ...expected });
  });
}

/** Returns once the controller has compared the cluster with its source again. */
export async function reconcile(namespace: Namespace, name: string): Promise<void> {
  const now = new Date().toISOString();
  await namespace.kubectl("annotate", "--overwrite", name, `reconcile.fluxcd.io/requestedAt=${now}`);
  await untilReady(namespace, name, { lastHandledReconcileAt: now });
}

export class Flux {
  readonly #archives = new Map<string, Buffer>();
  readonly #server = createServer(({ url = "" }, response) => response.end(this.#archives.get(url)));

  static async start(defer: Defer): Promise<Flux> {
    for (const name of CONTROLLERS) {
      await installDefinitions(name);
      startComponent(defer, name, FLAGS);
    }

    const flux = new Flux();
    await once(flux.#server.listen(0, "127.0.0.1"), "listening");
    defer(() => flux.#server.close());
    return flux;
  }

  /** Makes the folder the namespace's source, and returns its revision. */
  async publish(namespace: Namespace, parent: string, folder: string): Promise<string> {
    const archive = execFileSync("tar", ["--create", "--gzip", folder], { cwd: parent, maxBuffer: 2 ** 26 });
    const digest = `sha256:${hash("sha256", archive)}`;
    const path = `/${hash("sha256", archive)}.tar.gz`;
    this.#archives.set(path, archive);

    const url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}${path}`;
    const now = new Date().toISOString();
    const ready = { type: "Ready", status: "True", reason: "Succeeded", message: "", observedGeneration: 1 };
    const status = {
      artifact: { url, path, digest, revision: digest, lastUpdateTime: now },
      conditions: [{ ...ready, lastTransitionTime: now }],
    };
    const { kind, name } = SOURCE;
    await apply(namespace, { apiVersion: "source.toolkit.fluxcd.io/v1", kind, metadata: { name }, spec: {} });
    const patch = `--patch=${JSON.stringify({ status })}`;
    await namespace.kubectl("patch", kind, name, "--subresource=status", "--type=merge", patch);
    return digest;
  }
}
