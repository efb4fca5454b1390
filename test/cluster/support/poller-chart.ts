/** The chart of the installation page, with a disruption budget of its own and poller.mjs as its application. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createChart } from "../../chart/support/created-chart.ts";
import { CODE, IMAGE } from "./kubernetes.ts";
import { pollUrl } from "./pages.ts";

const BUDGET = `apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shop
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "shop.selectorLabels" . | nindent 6 }}
`;

/** `helm create` has no values for these. */
const COMMAND = `          command: [node, ${CODE}/poller.mjs]
          env:
            - { name: JOURNAL, value: {{ .Values.journal | quote }} }
            - { name: STOP_MS, value: {{ .Values.stopMs | default 0 | quote }} }
            {{- with .Values.pollUrl }}
            - { name: POLL_URL, value: {{ . | quote }} }
            {{- end }}
`;

/** Creates the chart in an empty directory, and returns the arguments with which Helm installs it. */
export async function createPollerChart(
  directory: string,
  journal: string,
  create = createChart,
): Promise<readonly string[]> {
  const chart = create(directory);
  await writeFile(join(chart, "templates", "budget.yaml"), BUDGET);
  const path = join(chart, "templates", "deployment.yaml");
  await writeFile(
    path,
    (await readFile(path, "utf8")).replace(/^ *imagePullPolicy:.*\n/mu, (line) => line + COMMAND),
  );

  const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
  const values = {
    tenure: { image: { repository, tag } },
    image: { repository, tag },
    service: { port: 8080 },
    readinessProbe: { periodSeconds: 1 },
    journal,
    pollUrl: pollUrl(),
    volumes: [
      { name: "code", configMap: { name: "code" } },
      { name: "journal", hostPath: { path: journal } },
    ],
    volumeMounts: [
      { name: "code", mountPath: CODE },
      { name: "journal", mountPath: journal },
    ],
  };
  const file = join(directory, "values.json");
  await writeFile(file, JSON.stringify(values));
  return [chart, `--values=${file}`];
}
