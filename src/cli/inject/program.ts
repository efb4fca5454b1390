/** Identifies a singleton's program: its container, its command and its stop signal. */
import { basename } from "node:path/posix";
import { inspectImage } from "./image.ts";
import type { Context } from "./options.ts";
import type { Report } from "./report.ts";
import type { Container } from "./schemas.ts";
import { autoscalersOf, runningContainers, titleOf, type Workload } from "./workload.ts";

/** s6-overlay, systemd and other init systems, which exit unless they are PID 1. */
const INIT_SYSTEMS = /^(?:\/init|(?:\/usr)?\/sbin\/init|(?:.*\/)?(?:systemd|s6-overlay-suexec|openrc-init))$/u;
const OWN_ELECTION = /^--?(?:enable-)?leader-elect/u;
const NO_ELECTION = /^--?(?:enable-)?leader-elect(?:ion)?=false$/u;

const SIGNALS = { HUP: 1, INT: 2, QUIT: 3, ABRT: 6, USR1: 10, USR2: 12, ALRM: 14, TERM: 15, WINCH: 28, PWR: 30 };
const REAL_TIME_SIGNALS = Array.from({ length: 30 }, (_, index) => [`RTMIN+${index + 1}`, index + 35]);
/** The value of --stop-signal that overrides the container and the image, and leaves tenure-run without the option. */
const NO_STOP_SIGNAL = "none";
/** The names and Linux numbers that tenure-run accepts. With any other, every pod would fail to start. */
const STOP_SIGNALS = new Set([...Object.entries(SIGNALS), ...REAL_TIME_SIGNALS].flat().map(String));

export interface Program {
  /** Replaces the container's `command`. */
  readonly command: readonly string[];
  /** Undefined if the program has none, which for tenure-run differs from SIGTERM. */
  readonly stopSignal: string | undefined;
}

/** The kubelet expands $(NAME) in a command, and reduces $$ to $. */
export function escapeVariables(text: string): string {
  return text.replaceAll("$", () => "$$");
}

/** @param remedy how to select a container */
export function findContainer(
  { pod, title }: Workload,
  name: string | undefined,
  remedy: string,
  report: Report,
): Container | undefined {
  const { containers } = pod.spec;
  const matches = containers.filter((container) => name === undefined || container.name === name);
  if (matches.length === 1) return matches[0];
  const problem = name === undefined ? "The pod has several containers" : `The pod has no container ${name}`;
  report.needs(title, `${problem}. ${remedy} one of these: ${containers.map((each) => each.name).join(", ")}.`);
  return undefined;
}

/** Takes from the image what the container and the options leave open. */
function completeFromImage({ title }: Workload, container: Container, known: Program, context: Context): Program {
  const { env, report } = context;
  const hasCommand = known.command.length > 0;
  if (hasCommand && known.stopSignal !== undefined) return known;

  const hasArgs = (container.args ?? []).length > 0;
  const image = inspectImage(container.image ?? "", env);
  if (typeof image === "string") {
    const problem = `Cannot inspect the image ${container.image} (${image}).`;
    const expected = hasArgs ? 'its Entrypoint, or "env" if it has none' : "its Entrypoint, followed by its Cmd";
    if (hasCommand)
      report.found("stop-signal", title, `${problem} Pass its STOPSIGNAL, or else SIGTERM, as --stop-signal.`);
    else report.needs(title, `${problem} Pass --command with ${expected}.`);
    return known;
  }

  const command = hasCommand
    ? known.command
    : [...image.Entrypoint, ...(hasArgs ? [] : image.Cmd)].map(escapeVariables);
  if (command.length === 0 && !hasArgs) report.needs(title, "The image has no command. Pass --command.");
  return { command, stopSignal: known.stopSignal ?? (image.StopSignal || undefined) };
}

export function findProgram(workload: Workload, container: Container, context: Context): Program {
  const { options, report } = context;
  const known = {
    command: options.command ?? container.command ?? [],
    stopSignal: options.stopSignal ?? container.lifecycle?.stopSignal ?? undefined,
  };
  const program = completeFromImage(workload, container, known, context);
  const { stopSignal = "SIGTERM" } = program;
  if (options.stopSignal?.toLowerCase() === NO_STOP_SIGNAL) return { ...program, stopSignal: undefined };
  if (!STOP_SIGNALS.has(stopSignal.toUpperCase().replace(/^SIG/u, ""))) {
    report.needs(workload.title, `tenure-run cannot use the stop signal ${stopSignal}. Pass another as --stop-signal.`);
  }
  return program;
}

/** Finds what keeps a program from running as a singleton, apart from its storage and its ports. */
export function checkProgram(
  workload: Workload,
  container: Container,
  command: readonly string[],
  report: Report,
): void {
  const { pod, title } = workload;
  const words = [...command, ...(container.args ?? [])];

  const executable = words.find((word) => !["env", "exec"].includes(basename(word))) ?? "";
  if (INIT_SYSTEMS.test(executable)) {
    const problem = `The entrypoint ${executable} is an init system that must be PID 1, which tenure-run has to be.`;
    report.found("pid-1", title, `${problem} Start the program itself instead, with --command.`);
  }

  if (container.env?.some(({ name, value, valueFrom }) => name === "GODEBUG" && (value || valueFrom))) {
    const problem =
      "The container sets GODEBUG, and tenure-run cannot start if that has a setting which Go has removed.";
    const remedy = "Rename the variable to TENURE_GODEBUG, which tenure-run passes to the program as GODEBUG.";
    report.found("godebug", title, `${problem} ${remedy}`);
  }

  const election = words.find((word) => OWN_ELECTION.test(word));
  if (election !== undefined && !words.some((word) => NO_ELECTION.test(word))) {
    const problem = `The program has its own leader election (${election}), which delays every failover.`;
    report.found("own-election", title, `${problem} Turn it off.`);
  }

  const others = runningContainers(pod)
    .filter((each) => each !== container)
    .map(({ name }) => name);
  if (others.length > 0) {
    const problem = `Only ${container.name} is a singleton. These run in every pod: ${others.join(", ")}.`;
    report.found("other-containers", title, `${problem} Check that they, and their probes, work without the program.`);
  }

  for (const autoscaler of autoscalersOf(workload)) {
    const problem = `${titleOf(autoscaler)} would remove the idle standby pods, and cannot add capacity.`;
    report.found("autoscaler", title, `${problem} Disable it.`);
  }
}
