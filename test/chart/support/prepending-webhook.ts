/** A mutating webhook that inserts a container before all others, as the injector of a service mesh does. */
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { expect } from "vitest";
import { issue, makeCa } from "../../support/ca.ts";
import type { ApiServer } from "./api-server.ts";
import { at } from "../../support/chart/helm.ts";

/** The pod label that names the container to insert. */
export const PREPEND_LABEL = "prepend";

/** Has no command, but a hook and a UDP port, each of which would be reported in a program's container. */
export function proxyNamed(name: string): object {
  return {
    name,
    image: "proxy",
    ports: [{ containerPort: 15_053, protocol: "UDP" }],
    lifecycle: { postStart: { exec: { command: ["await"] } } },
  };
}

const base64 = (text: string): string => Buffer.from(text).toString("base64");

function answer(review: unknown): string {
  const name = String(at(review, "request", "object", "metadata", "labels", PREPEND_LABEL));
  const patch = base64(JSON.stringify([{ op: "add", path: "/spec/containers/0", value: proxyNamed(name) }]));
  const response = { uid: at(review, "request", "uid"), allowed: true, patchType: "JSONPatch", patch };
  return JSON.stringify({ apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview", response });
}

/** Returns a function that stops the webhook. The API server loads its configuration asynchronously. */
export async function startPrependingWebhook(server: ApiServer): Promise<() => void> {
  const ca = await makeCa();
  const { certPem, keyPem } = await issue(ca, { dnsNames: ["localhost"] });
  const listener = createServer({ cert: certPem, key: keyPem }, (request, response) => {
    void json(request).then((review) => response.setHeader("content-type", "application/json").end(answer(review)));
  });
  await once(listener.listen(0, "127.0.0.1"), "listening");
  const webhook = {
    name: "prepend.example.com",
    clientConfig: {
      url: `https://localhost:${(listener.address() as AddressInfo).port}`,
      caBundle: base64(ca.certPem),
    },
    rules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"] }],
    objectSelector: { matchExpressions: [{ key: PREPEND_LABEL, operator: "Exists" }] },
    admissionReviewVersions: ["v1"],
    sideEffects: "None",
    timeoutSeconds: 30,
  };
  const path = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations";
  const { status, body } = await server.request("POST", path, { metadata: { name: "prepend" }, webhooks: [webhook] });
  expect(status, body).toBe(201);
  return () => listener.close().closeAllConnections();
}
