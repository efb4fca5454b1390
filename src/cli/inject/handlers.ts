/** Moves probes and lifecycle hooks into options of tenure-run, because the kubelet would run them in every pod. */
import { isRecord } from "../../base/json.ts";
import { escapeVariables } from "./program.ts";
import type { Container, Handler } from "./schemas.ts";

const PROBES = [
  ["startupProbe", "--startup-probe"],
  ["livenessProbe", "--liveness-probe"],
  ["readinessProbe", "--readiness-probe"],
] as const;
const HOOKS = [
  ["postStart", "--post-start-hook"],
  ["preStop", "--pre-stop-hook"],
] as const;

export interface TakenHandler {
  /** The handler's field, such as `livenessProbe`. */
  readonly key: string;
  /** Undefined if the kubelet could not run the handler either. */
  readonly option: string | undefined;
}

/** Returns the option, in which the handler is JSON with numeric ports. */
function translate(flag: string, original: Handler, ports: Container["ports"], seconds?: number): string | undefined {
  const handler = structuredClone(original);
  const request = handler.httpGet ?? handler.tcpSocket ?? handler.grpc;
  if (!request && !handler.exec && !handler.sleep) return undefined;
  if (typeof request?.port === "string") {
    const port = ports?.find(({ name }) => name === request.port)?.containerPort;
    if (port === undefined) return undefined;
    request.port = port;
  }
  handler.terminationGracePeriodSeconds ??= seconds;
  const withoutNulls = (_: string, value: unknown): unknown =>
    isRecord(value) ? Object.fromEntries(Object.entries(value).filter(([, each]) => each !== null)) : value;
  return `${flag}=${escapeVariables(JSON.stringify(handler, withoutNulls))}`;
}

/** Removes the container's probes. `ports` resolves the names of their ports. */
export function takeProbes(container: Container, ports: Container["ports"], graceSeconds?: number): TakenHandler[] {
  return PROBES.flatMap(([key, flag]) => {
    const probe = container[key];
    delete container[key];
    const seconds = key === "readinessProbe" ? undefined : graceSeconds;
    return probe ? [{ key, option: translate(flag, probe, ports, seconds) }] : [];
  });
}

/** Removes the container's lifecycle hooks. */
export function takeHooks(container: Container, graceSeconds: number): TakenHandler[] {
  const taken = HOOKS.flatMap(([key, flag]) => {
    const hook = container.lifecycle?.[key];
    delete container.lifecycle?.[key];
    return hook ? [{ key, option: translate(flag, hook, container.ports, graceSeconds) }] : [];
  });
  if (Object.keys(container.lifecycle ?? {}).length === 0) delete container.lifecycle;
  return taken;
}
