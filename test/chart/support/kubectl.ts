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
const deployment = (name = ""): string =>
  `/apis/apps/v1/namespaces/${namespace}/deployments/${name.replace("deployment/", "")}`;

async function request(method: string, path: string, body?: object): Promise<unknown> {
  const type = method === "PATCH" ? "application/apply-patch+yaml" : "application/json";
  const headers = { authorization: `Bearer ${TOKEN}`, "content-type": type };
  const response = await fetch(server + path, { method, headers, body: body ? JSON.stringify(body) : null });
  if (response.ok || (response.status === 404 && args.includes("--ignore-not-found"))) return response.json();
  process.exitCode = 1;
  console.error(await response.text());
  return undefined;
}

if (verb === "delete") {
  await request("DELETE", deployment(args[0]));
} else if (verb === "apply") {
  for (const document of parseAllDocuments(readFileSync(args[1] ?? "", "utf8"))) {
    const object = document.toJS() as KubeObject;
    const path = `${pathOfKind(object, namespace)}/${object.metadata.name}`;
    await request("PATCH", `${path}?fieldManager=kubectl&force=true`, object);
  }
} else if (verb === "rollout") {
  const { spec } = (await request("GET", deployment(args[1]))) as {
    spec: { template: { metadata: object; spec: object } };
  };
  const { metadata, spec: podSpec } = spec.template;
  const pod = { metadata: { ...metadata, name: "pod" }, spec: { serviceAccountName: "default", ...podSpec } };
  await request("POST", `/api/v1/namespaces/${namespace}/pods?dryRun=All`, pod);
} else if (verb !== "wait") {
  throw new Error(`kubectl ${verb} is not supported`);
}
