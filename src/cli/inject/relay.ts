/** Derives a singleton's relay from the Services that select its pods. See docs/reference/tenure-run.md. */
import type { Group } from "./group.ts";
import type { Report } from "./report.ts";
import { type Container, Service, type ServicePort } from "./schemas.ts";
import { usedPortsOf } from "./sidecar.ts";
import * as workloads from "./workload.ts";
import type { Workload } from "./workload.ts";

/** The chart and the admission policy start at the same port. */
export const FIRST_RELAY_PORT = 17400;

/** A TCP port of a Service, and the port in the pod that it reaches. */
export interface Target {
  readonly service: string;
  readonly servicePort: ServicePort;
  readonly port: number;
  /** The name by which the Service refers to the port, if any. */
  readonly name: string | undefined;
  /** Whether the port belongs to the program rather than to another container. */
  readonly isOwn: boolean;
  /** Whether clients connect to the pods' addresses themselves, so that `targetPort` has no effect. */
  readonly isHeadless: boolean;
  /** Whether the Service also selects pods that have no relay. */
  readonly isShared: boolean;
}

export interface Route {
  readonly from: number;
  readonly to: number;
}

/** Also reports the traffic that no relay can forward. */
export function findTargets(workload: Workload, program: Container, report: Report): Target[] {
  const containers = workloads.runningContainers(workload.pod);
  const others = workloads.otherWorkloadsOf(workload).filter(({ manifest }) => manifest.group === "apps");

  const targets: Target[] = [];
  for (const manifest of workloads.servicesOf(workload)) {
    const { selector, ports, clusterIP } = manifest.as(Service).spec;
    const selects = (each: Workload): boolean => workloads.selects({ matchLabels: selector }, workloads.labelsOf(each));
    const service = workloads.titleOf(manifest);

    for (const servicePort of ports ?? []) {
      const target = servicePort.targetPort || servicePort.port;
      const declared = containers
        .flatMap((container) => (container.ports ?? []).map((port) => ({ ...port, container })))
        .filter((port) => workloads.isTcp(port) === workloads.isTcp(servicePort))
        .find(({ name, containerPort }) => name === target || containerPort === target);
      const port = typeof target === "number" ? target : declared?.containerPort;

      if (port === undefined) {
        const problem = `${service} targets the port name ${target}, which no container declares. It is not relayed.`;
        report.found("unknown-port", workload.title, `${problem} If the pods serve that port, declare it.`);
      } else if (workloads.isTcp(servicePort)) {
        const name = typeof target === "string" ? target : undefined;
        const isOwn = (declared?.container ?? program) === program;
        const isHeadless = clusterIP === "None";
        targets.push({ service, servicePort, port, name, isOwn, isHeadless, isShared: others.some(selects) });
      } else {
        const problem = `${service} would send ${servicePort.protocol} port ${servicePort.port} to standby pods too.`;
        const remedy = "The relay supports only TCP. Remove the port, or use the leader Service for it.";
        report.found("udp", workload.title, `${problem} ${remedy}`);
      }
    }
  }
  return targets;
}

/** Without a Service in the input there is no relay, although the cluster may have a Service for the pods. */
export function checkServices(workload: Workload, program: Container, group: Group, report: Report): void {
  const ports = workloads.tcpPortsOf(program).map(({ containerPort }) => containerPort);
  const hasLeaderService = group.objects.some(({ name }) => name === `${group.name}-leader`);
  if (ports.length === 0 || hasLeaderService || workloads.servicesOf(workload).length > 0) return;
  const problem =
    `The program declares port ${ports.join(", ")}, but the input has no Service for its pods. Without a relay, ` +
    "the standby pods refuse their share of a Service's connections.";
  report.found("no-service", workload.title, `${problem} If there is a Service, add it to the input.`);
}

/** A host port leads to the pod on that node, in which the program may not be running. */
export function checkHostPorts({ title }: Workload, program: Container, report: Report): void {
  for (const { hostPort } of program.ports ?? []) {
    if (!hostPort) continue;
    const problem = `hostPort ${hostPort} would not reach the program on the nodes of standby pods.`;
    report.found("relay-bypassed", title, `${problem} Use a Service instead.`);
  }
}

/** Makes the Services reach the relay for one port of the pod. `from` is a free port. */
function routePort(targets: readonly Target[], { from, to }: Route, program: Container, report: Report): Route[] {
  const fixed = targets.filter(({ isOwn, isHeadless, isShared, name }) => isOwn && (isHeadless || (isShared && !name)));
  // A name moves to the relay's port, so that Services, monitors and NetworkPolicies that use the name follow.
  const movedName = fixed.length === 0 ? targets.find(({ isOwn, name }) => isOwn && name)?.name : undefined;
  const retargeted = targets.filter(
    ({ isHeadless, isShared, name }) => !isHeadless && !isShared && (name === undefined || name !== movedName),
  );

  for (const { service, servicePort } of retargeted) {
    servicePort.targetPort = from;
    report.changed(service, `port ${servicePort.port} now targets the relay's port ${from} instead of ${to}`);
  }

  for (const { service, isHeadless } of fixed) {
    const reason = isHeadless ? "It is headless" : "It also selects other pods";
    const effect = `its clients connect to port ${to} itself, which the leader's pod refuses while the program starts`;
    report.found("same-port", service, `${reason}, so ${effect}. Clients that cannot retry need a separate Service.`);
  }

  const routes = fixed.length > 0 ? [{ from: to, to }] : [];
  if (movedName === undefined && retargeted.length === 0) return routes;
  for (const port of program.ports ?? []) if (port.name === movedName) delete port.name;
  (program.ports ??= []).push({ ...(movedName && { name: movedName }), containerPort: from });
  return [{ from, to }, ...routes];
}

/** Adds the relay's ports to the program's container, whose probes and hooks must no longer refer to port names. */
export function addRelay(
  { pod, title }: Workload,
  program: Container,
  targets: readonly Target[],
  group: Group,
  report: Report,
): Route[] {
  const taken = new Set([...workloads.allContainers(pod).flatMap(usedPortsOf), ...targets.map(({ port }) => port)]);
  for (const port of Object.values(group.ports)) taken.add(port);
  const unserved = workloads
    .tcpPortsOf(program)
    .map(({ containerPort }) => containerPort)
    .filter((port) => !targets.some((target) => target.port === port));

  let from = FIRST_RELAY_PORT;
  const routes = [...Map.groupBy(targets, ({ port }) => port)].flatMap(([to, each]) => {
    while (taken.has(from)) from++;
    return routePort(each, { from: from++, to }, program, report);
  });
  if (routes.length === 0) {
    report.changed(title, "added no relay, because no Service in the input has a TCP port for these pods");
    return routes;
  }

  (program.ports ??= []).push(...(group.run.ports ?? []));
  program.startupProbe = group.run.startupProbe;
  Object.assign(((pod.metadata ??= {}).labels ??= {}), { "tenure/relay": "true" });

  const list = routes.map((route) => `${route.from} to ${route.to}`);
  report.changed(title, `every pod relays these ports to the leader: ${list.join(", ")}`);
  if (unserved.length > 0) {
    report.changed(title, `added no relay for port ${unserved.join(", ")}, which no Service in the input targets`);
  }
  return routes;
}
