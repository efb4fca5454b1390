/** The restrictions of a locked-down namespace, and an application that meets them. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { changeDeployment, createChart, productionValues, replaceValues } from "../../chart/support/created-chart.ts";
import { denyAll } from "../../chart/support/network-policy.ts";
import { CODE, IMAGE, type Namespace } from "./kubernetes.ts";

const TAINT = "dedicated=shop:NoSchedule";
const QUOTA = "requests.cpu=10,requests.memory=10Gi,limits.cpu=30,limits.memory=20Gi";

function tokenPolicy(name: string): readonly object[] {
  const common = { apiVersion: "admissionregistration.k8s.io/v1", metadata: { name } };
  const matchConstraints = {
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": name } },
    resourceRules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"] }],
  };
  const validations = [{ expression: "!object.spec.?automountServiceAccountToken.orValue(true)" }];
  return [
    { ...common, kind: "ValidatingAdmissionPolicy", spec: { matchConstraints, validations } },
    { ...common, kind: "ValidatingAdmissionPolicyBinding", spec: { policyName: name, validationActions: ["Deny"] } },
  ];
}

/** Stands in for the Prometheus Operator, which this cluster does not run. */
function definitionOf(kind: string): object {
  const group = "monitoring.coreos.com";
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  const versions = [{ name: "v1", served: true, storage: true, schema }];
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}`, labels: { test: "locked-down" } },
    spec: { group, scope: "Namespaced", names: { kind, plural }, versions },
  };
}

/** Gives the cluster what the examples on the installation page assume. */
export async function prepareCluster(namespace: Namespace, defer: (step: () => unknown) => void): Promise<void> {
  const definitions = ["customresourcedefinitions", "--selector=test=locked-down"];
  await namespace.create({ apiVersion: "v1", kind: "List", items: ["PodMonitor", "PrometheusRule"].map(definitionOf) });
  defer(() => namespace.kubectl("delete", ...definitions));
  await namespace.kubectl("wait", "--for=condition=Established", ...definitions);

  await namespace.kubectl("label", "node", "node-1", "pool=shop");
  await namespace.kubectl("label", "node", "node-2", "node-3", "pool=stable");
  defer(() => namespace.kubectl("label", "nodes", "--all", "pool-"));
}

/** @param defer the result of `cleanUpAfterAll` */
export async function lockDown(namespace: Namespace, defer: (step: () => unknown) => void): Promise<void> {
  const { name } = namespace;
  await namespace.kubectl("label", "namespace", name, "pod-security.kubernetes.io/enforce=restricted");
  await namespace.kubectl("delete", "limitrange", "--all");
  await namespace.kubectl("create", "quota", "resources", `--hard=${QUOTA}`);

  await namespace.create({ apiVersion: "v1", kind: "List", items: [denyAll(name), ...tokenPolicy(name)] });
  defer(() => namespace.kubectl("delete", "validatingadmissionpolicybinding,validatingadmissionpolicy", name));

  await namespace.kubectl("taint", "nodes", "--all", TAINT);
  defer(() => namespace.kubectl("taint", "nodes", "--all", `${TAINT}-`));
}

/** `helm create` has no values for these. */
const APPLICATION = `     spec:
+      automountServiceAccountToken: false
@@
           imagePullPolicy: {{ .Values.image.pullPolicy }}
+          command: [node, ${CODE}/application.mjs]
+          env:
+            - { name: JOURNAL, value: {{ .Values.journal | quote }} }
+            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
`;

export interface Addresses {
  readonly journal: string;
  /** The address of the Service `kubernetes`. */
  readonly apiService: string;
  readonly apiEndpoint: string;
}

/** Creates the installation page's chart with every option switched on, and returns the arguments for Helm. */
export async function createLockedChart(directory: string, addresses: Addresses): Promise<readonly string[]> {
  const chart = createChart(directory);
  changeDeployment(chart, APPLICATION);

  const subnet = addresses.apiEndpoint.replace(/\d+$/u, "0");
  replaceValues(chart, productionValues().replace("198.51.100.1", addresses.apiService).replace("192.0.2.0", subnet));

  const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
  const values = {
    tenure: { image: { repository, tag } },
    image: { repository, tag },
    journal: addresses.journal,
    service: { port: 8080 },
    tolerations: [{ key: "dedicated", value: "shop" }],
    resources: { requests: { cpu: "100m" }, limits: { cpu: "1", memory: "128Mi" } },
    securityContext: {
      runAsNonRoot: true,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ["ALL"] },
      seccompProfile: { type: "RuntimeDefault" },
    },
    volumes: [{ name: "code", configMap: { name: "code" } }],
    volumeMounts: [{ name: "code", mountPath: CODE }],
  };
  const own = join(directory, "values.json");
  await writeFile(own, JSON.stringify(values));

  return [chart, `--values=${own}`];
}
