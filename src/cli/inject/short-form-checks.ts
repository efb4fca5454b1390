/** The refusals of the short form. The chart has the same rules in checks/_run.tpl. */
import { isScheduled, lacksRun, maxHoldSeconds, needsRun, optionsOf, RUN_PATH, splitAtRun } from "./command.ts";
import type { Group } from "./group.ts";
import { takeProbes } from "./handlers.ts";
import type { Context } from "./options.ts";
import type { Report } from "./report.ts";
import type { Container } from "./schemas.ts";
import { withOptions, workerOf, workersOf } from "./short-form.ts";
import { hasChosenTime, jobSecondsOf, USUAL_STOP_SECONDS } from "./stopping.ts";
import { valueOf } from "./values.ts";
import { allContainers, BOUND_LABEL, labelsOf, tcpPortsOf, type Workload } from "./workload.ts";

/** The time that a refusal proposes for a job without a readable --max-hold. */
const PROPOSED_RUN_SECONDS = 1800;

/**
 * A group has one default lock. As for `tenure status`, workloads with the same TENURE_WORKLOAD run one program. Call
 * this before any workload is changed.
 */
export function checkRivals(workloads: readonly Workload[], report: Report): void {
  const workers = workloads
    .filter(({ spec }) => spec.replicas !== 0)
    .flatMap((workload) =>
      workersOf(workload).map(({ name, env }) => {
        const variable = env?.findLast((each) => each.name === "TENURE_WORKLOAD");
        const program = JSON.stringify(variable?.valueFrom ?? variable?.value ?? workload.manifest.name);
        return { title: workload.title, workload: workload.manifest.name, name, program };
      }),
    );

  for (const [index, { title, name, program }] of workers.entries()) {
    const other = workers[index - 1];
    if (other === undefined || (other.program === program && other.title !== title)) continue;
    const problem =
      `The container ${name} runs under the same lock as ${other.name} in ${other.title}, ` +
      "so one of the two would never start.";
    const remedy =
      "Give the newer worker a workload of its own, and inject that separately with `--group=second-tenure`.";
    const twins =
      " If both workloads run the same program, as in a blue-green deployment, put " +
      `\`{ name: TENURE_WORKLOAD, value: "${other.workload}" }\` in the env of both containers instead.`;
    report.needs(title, `${problem} ${remedy}${other.title === title ? "" : twins}`);
  }
}

/** The remedy moves the path, because a second tenure-run would wait for the lock of the first. */
function refuseLauncher({ title }: Workload, container: Container, report: Report): void {
  const { name, command, args } = container;
  const { options, program } = splitAtRun(container);
  const words = JSON.stringify([RUN_PATH, ...options, "--", ...program]);
  const line = `\`${command?.length ? "command" : "args"}: ${words}\``;
  const lines = command?.length && args?.length ? `${line} and \`args: []\`` : line;
  const problem = `The container ${name} names ${RUN_PATH}, but would not get that file.`;
  report.needs(title, `${problem} Put tenure-run and its options in front of any shell or launcher, with ${lines}.`);
}

/**
 * The waiting pods are ready, so they stay in their Services with nothing that listens. Only the user knows whether a
 * port has a Service, and either remedy keeps the probe for the trial. The first relays each port under its own number,
 * which needs no change to a Service or a NetworkPolicy.
 */
function checkReadiness({ title }: Workload, container: Container, report: Report): void {
  const { name, readinessProbe, ports } = container;
  const options = optionsOf(container);
  const relays = new Set(tcpPortsOf(container).map(({ containerPort }) => `--relay=${containerPort}`));
  if (!readinessProbe || options.has("relay")) return;
  if (!options.has("lock") && relays.size === 0 && readinessProbe.exec) return;

  const lineWith = (added: readonly string[]): string => {
    const [key, words] = withOptions(container, added);
    return `\`${key}: ${JSON.stringify(words)}\``;
  };
  const relay = relays.size > 0 ? `let the other pods relay them with ${lineWith([...relays])}` : "declare its ports";
  const probed = lineWith(takeProbes({ name, readinessProbe }, ports).flatMap(({ option }) => option ?? []));
  const problem = `The container ${name} has a readinessProbe, but its program does not run in every pod.`;
  const effect = options.has("lock") ? "logs its failures" : "runs it in each trial";
  const passed = `that probe to tenure-run, which ${effect}, with ${probed} and \`readinessProbe: null\`.`;
  if (options.has("schedule")) return report.needs(title, `${problem} A job gets no trial. Pass ${passed}`);

  const preferred = options.has("lock")
    ? "Under --lock, a release gets no trial, so that probe cannot stop a broken one. " +
      "To keep that protection, remove --lock, and give the workload a --group of its own"
    : `If the program takes connections, ${relay}`;
  report.needs(title, `${problem} ${preferred}. Otherwise, pass ${passed}`);
}

function checkTrial(workload: Workload, group: Group, { options, report }: Context): void {
  const worker = workerOf(workload);
  const labels = { ...group.template.metadata?.labels, ...labelsOf(workload) };
  if (worker === undefined || options.isSingleton || "tenure/verify-rollouts" in labels || BOUND_LABEL in labels)
    return;
  const hasVariable = group.sidecar.env?.some(({ name, value }) => name === "TENURE_VERIFY_ROLLOUTS" && value);
  if (hasVariable || valueOf(options, "verifyRollouts") !== undefined) return;

  const problem = `A release in which ${worker.name} crashes would replace every working pod.`;
  const remedy = 'To stop such a release, give the pods the label `tenure/verify-rollouts: "true"`.';
  report.needs(workload.title, `${problem} ${remedy} With Flagger or Argo Rollouts, set it to "false".`);
}

function checkTime({ pod, title }: Workload, group: Group, report: Report): void {
  if (hasChosenTime(pod, group) || jobSecondsOf(pod, group) > 0) return;
  const [job] = pod.spec.containers
    .filter((each) => lacksRun(each) && isScheduled(each))
    .map((each) => ({ name: each.name, seconds: maxHoldSeconds(each) || PROPOSED_RUN_SECONDS }))
    .toSorted((a, b) => b.seconds - a.seconds);
  if (job === undefined || job.seconds <= USUAL_STOP_SECONDS) return;

  const message = [
    `The workload would kill a run of ${job.name} 30 s into each rolling update.`,
    "A pod waits for its runs if it has only scheduled jobs, and each has a literal --max-hold of at most 1h.",
    `Otherwise, choose the time in the pod, as in \`terminationGracePeriodSeconds: ${job.seconds + 60}\`.`,
    "Any other container that ignores SIGTERM then also runs that long, and a worker keeps leading.",
  ];
  report.needs(title, message.join(" "));
}

/**
 * Asks for the choices that the short form needs. Call this before the pod has the sidecar.
 * @param program the container of a singleton's program, which gets tenure-run in any case
 */
export function checkShortForm(
  workload: Workload,
  program: Container | undefined,
  group: Group,
  context: Context,
): void {
  const needy = allContainers(workload.pod).filter((each) => each !== program && needsRun(each));
  for (const container of needy.filter((each) => !lacksRun(each))) refuseLauncher(workload, container, context.report);

  const containers = needy.filter(lacksRun);
  if (containers.length === 0) return;
  for (const container of containers) checkReadiness(workload, container, context.report);
  checkTrial(workload, group, context);
  checkTime(workload, group, context.report);
}
