/** Turns a workload into a singleton, whose program runs under tenure-run in one pod at a time. */
import { optionsOf, parseRunOptions, usesNamedLock } from "./command.ts";
import type { Group } from "./group.ts";
import { takeHooks, takeProbes } from "./handlers.ts";
import type { Options } from "./options.ts";
import { checkProbes } from "./probes.ts";
import type { Program } from "./program.ts";
import { addRelay, type Route, type Target } from "./relay.ts";
import type { Report } from "./report.ts";
import type { Container } from "./schemas.ts";
import { gracePeriodSecondsOf, setDrainTimeout } from "./stopping.ts";
import type { Workload } from "./workload.ts";

/** Three pods can fail over without the API server. */
const DEFAULT_REPLICAS = 3;

/** The kubelet would run the probes and hooks in standby pods too. Returns the options that replace them. */
function moveHandlers({ pod, title }: Workload, container: Container, report: Report): string[] {
  const seconds = gracePeriodSecondsOf(pod);
  const taken = [...takeProbes(container, container.ports, seconds), ...takeHooks(container, seconds)];
  for (const { key, option } of taken)
    if (option === undefined) report.changed(title, `removed ${key}, which has no action or an unknown port name`);

  const moved = taken.filter(({ option }) => option !== undefined).map(({ key }) => key);
  if (moved.length > 0) report.changed(title, `moved ${moved.join(", ")} to tenure-run`);
  return taken.flatMap(({ option }) => option ?? []);
}

/**
 * A rollout that adds or removes tenure-run would run a pod that ignores the lock beside the leader. Even the Recreate
 * strategy does, because a Deployment applies a new number of replicas to its old pods first. A selector is immutable,
 * so with the group's label in it, Kubernetes rejects both rollouts until the old workload has been deleted.
 */
function setReplicas({ spec, manifest, title }: Workload, group: Group, options: Options, report: Report): void {
  spec.replicas = options.replicas ?? (spec.replicas === 0 ? 0 : DEFAULT_REPLICAS);
  report.changed(title, `set replicas to ${spec.replicas}`);
  // Otherwise, one failed pod would keep the StatefulSet from replacing the pods after it.
  if (manifest.kind === "StatefulSet" && spec.podManagementPolicy !== "Parallel") {
    spec.podManagementPolicy = "Parallel";
    report.changed(title, "set podManagementPolicy to Parallel");
  }
  Object.assign(((spec.selector ??= {}).matchLabels ??= {}), { "tenure/group": group.name });
  const namespace = group.namespace === undefined ? "" : ` -n ${group.namespace}`;
  report.changed(
    title,
    "added tenure/group to the selector, so that no rollout can mix pods with and without the lock. If it is already " +
      `running without tenure, first run: kubectl delete ${title.toLowerCase()}${namespace} --cascade=foreground`,
  );
}

export interface Singleton {
  readonly workload: Workload;
  readonly container: Container;
  readonly program: Program;
  readonly targets: readonly Target[];
}

/** A handover signals different processes with SIGTERM than with no stop signal, so the report names both. */
function stopOptions({ workload, program: { stopSignal } }: Singleton, options: Options, report: Report): string[] {
  const { title } = workload;
  if (stopSignal !== undefined) {
    if (/^(?:(?:SIG)?TERM|15)$/iu.test(stopSignal)) {
      report.changed(
        title,
        "a handover signals only the main process (if it forwards no signals, pass --stop-signal=none)",
      );
    }
    return [`--stop-signal=${stopSignal}`];
  }
  if (!parseRunOptions(options.runOptions).has("stop-signal")) {
    report.changed(title, "a handover also stops the program's child processes (--stop-signal=SIGTERM turns this off)");
  }
  return [];
}

/** The workload must already have the sidecar. Returns the routes of the relay. */
export function makeSingleton(singleton: Singleton, group: Group, options: Options, report: Report): Route[] {
  const { workload, container, program, targets } = singleton;
  const { pod, title } = workload;
  const stopping = program.stopSignal === undefined ? "" : `, and is stopped with ${program.stopSignal}`;
  const shown = [...program.command, ...(container.args ?? [])][0];
  report.changed(title, `${shown} in the container ${container.name} now runs only on the leader${stopping}`);

  const flags = [...moveHandlers(workload, container, report), ...stopOptions(singleton, options, report)];
  const routes = addRelay(workload, container, targets, group, report);
  flags.push(...routes.map(({ from, to }) => `--relay=${from === to ? "" : `${from}:`}${to}`));
  // If another program is given the same group by mistake, its clients must not reach this one.
  if (routes.length > 0) flags.push(`--relay-peer-port=${group.ports.relay}`, "--relay-isolate");

  const wrapper = group.run.command ?? [];
  container.command = [...wrapper.slice(0, -1), ...flags, ...options.runOptions, "--", ...program.command];
  if (routes.length > 0 && usesNamedLock(container)) {
    report.needs(title, "The pods' Services need the relay, which works only with the default lock. Remove --lock.");
  }
  if (routes.length > 0) checkProbes(workload, optionsOf(container), "pass --run-option=--probe-early", report);

  mountRun(workload, container, group, { isNamed: true, hasRelay: routes.length > 0 });
  // A transfer gives the program as much time to stop as a pod deletion does.
  setDrainTimeout(pod, group, gracePeriodSecondsOf(pod));

  setReplicas(workload, group, options, report);
  return routes;
}

/** Gives a container the mount and the variables of tenure-run. */
export function mountRun(
  { manifest, pod }: Workload,
  container: Container,
  group: Group,
  { isNamed, hasRelay }: { readonly isNamed: boolean; readonly hasRelay: boolean },
): void {
  const { env: common, volumeMounts } = structuredClone(group.run);
  const variables = [
    ...(common ?? []),
    // A Job is not named, because its name commonly changes with each release of one program.
    ...(isNamed && manifest.group === "apps" ? [{ name: "TENURE_WORKLOAD", value: manifest.name }] : []),
    ...(hasRelay ? [{ name: "TENURE_GRACE_PERIOD", value: `${gracePeriodSecondsOf(pod)}s` }] : []),
  ];
  const env = (container.env ??= []);
  // Server-side apply rejects a repeated variable.
  env.push(...variables.filter(({ name }) => !env.some((each) => each.name === name)));
  (container.volumeMounts ??= []).push(...(volumeMounts ?? []));
}
