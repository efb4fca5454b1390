/**
 * Stands in for the kubectl commands of the recipes, and for the controllers that the test API server lacks. A rollout
 * succeeds if the server would admit the Deployment's pods.
 */
import { readFileSync } from "node:fs";
import { parseAllDocuments } from "yaml";
import { pathOfKind, TOKEN } from "./api-server.ts";
import type { KubeObject } from "../../support/chart/helm.ts";

const { SERVER: server = "", HELM_NAMESPACE: namespace = "" } = process.env;
const [verb, ...args] = process.argv.slice(2);
const API_VERSIONS: Readonly<Record<string, string>> = {
  deployment: "apps/v1",
  job: "batch/v1",
  cronjob: "batch/v1",
  lease: "coordination.k8s.io/v1",
  networkpolicy: "networking.k8s.io/v1",
  pdb: "policy/v1",
  role: "rbac.authorization.k8s.io/v1",
  rolebinding: "rbac.authorization.k8s.io/v1",
};
const PLURALS: Readonly<Record<string, string>> = { networkpolicy: "networkpolicies", pdb: "poddisruptionbudgets" };

/** @param reference a kind, or KIND/NAME */
function pathOf(reference = ""): string {
  const [kind = "", ...name] = reference.split("/");
  const root = kind in API_VERSIONS ? `/apis/${API_VERSIONS[kind]}` : "/api/v1";
  return [root, "namespaces", namespace, PLURALS[kind] ?? `${kind}s`, ...name].join("/");
}

async function request(method: string, path: string, body?: object): Promise<unknown> {
  const type = method === "PATCH" ? "application/apply-patch+yaml" : "application/json";
  const headers = { authorization: `Bearer ${TOKEN}`, "content-type": type };
  const response = await fetch(server + path, { method, headers, body: body ? JSON.stringify(body) : null });
  if (response.ok || (response.status === 404 && args.includes("--ignore-not-found"))) return response.json();
  process.exitCode = 1;
  console.error(await response.text());
  return undefined;
}

/** The objects that the arguments name or select, as KIND/NAME. */
async function references(): Promise<string[]> {
  const named = args.filter((each) => /^[a-z]+\/[^=]+$/u.test(each));
  if (named.length > 0) return named;

  const selector = args.includes("-l") ? args[args.indexOf("-l") + 1] : "";
  const lists = (args[0] ?? "").split(",").map(async (kind) => {
    const list = await request("GET", `${pathOf(kind)}?labelSelector=${encodeURIComponent(selector ?? "")}`);
    return (list as { items: KubeObject[] }).items.map(({ metadata }) => `${kind}/${metadata.name}`);
  });
  return (await Promise.all(lists)).flat();
}

if (verb === "get") {
  for (const reference of await references()) console.log(reference);
} else if (verb === "delete") {
  for (const reference of await references())
    await request("DELETE", `${pathOf(reference)}?propagationPolicy=Background`);
} else if (verb === "apply") {
  for (const document of parseAllDocuments(readFileSync(args[1] ?? "", "utf8"))) {
    const object = document.toJS() as KubeObject;
    const path = `${pathOfKind(object, namespace)}/${object.metadata.name}`;
    await request("PATCH", `${path}?fieldManager=kubectl&force=true`, object);
  }
} else if (verb === "rollout") {
  const { spec } = (await request("GET", pathOf(args[1]))) as {
    spec: { template: { metadata: object; spec: object } };
  };
  const { metadata, spec: podSpec } = spec.template;
  const pod = { metadata: { ...metadata, name: "pod" }, spec: { serviceAccountName: "default", ...podSpec } };
  await request("POST", `/api/v1/namespaces/${namespace}/pods?dryRun=All`, pod);
} else if (verb !== "wait") {
  throw new Error(`kubectl ${verb} is not supported`);
}
