/** The restrictions of a locked-down namespace, and an application that meets them. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { changeDeployment, createChart } from "../../chart/support/created-chart.ts";
import { denyAll } from "../../chart/support/network-policy.ts";
import { recipe } from "../../chart/support/recipes.ts";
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
  readonly apiServer: string;
}

/** Creates the installation page's chart with its values for such a namespace, and returns the arguments for Helm. */
export async function createLockedChart(directory: string, addresses: Addresses): Promise<readonly string[]> {
  const chart = createChart(directory);
  changeDeployment(chart, APPLICATION);

  const documented = join(directory, "locked-down.yaml");
  const block = recipe("locked-down", "docs/install/helm-dependency.md");
  await writeFile(documented, block.replace("192.0.2.1", addresses.apiServer));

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

  return [chart, `--values=${documented}`, `--values=${own}`];
}
