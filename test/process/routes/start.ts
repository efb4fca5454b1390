/** Starts the sidecars for a test of one route, with TLS and default timings. */
import { setTimeout as delay } from "node:timers/promises";
import { expect, type TestContext } from "vitest";
import { missingProgram } from "../../support/example-worker.ts";
import { type GroupSettings, LocalGroup } from "../../support/local-group.ts";
import { expectNoViolation } from "../../support/violation.ts";
import { hasNamespaces } from "../support/container.ts";
import { freePort } from "../support/free-port.ts";
import { NEEDS } from "../support/tenure-run.ts";
import { Pods } from "./pods.ts";
import type { Route } from "./routes.ts";

/** Starting all groups at once would stall them. */
const STAGGER_MS = 4_000;
let nextStartMs = 0;

interface Settings extends Partial<Pick<GroupSettings, "size" | "secure">> {
  /** Additional variables of a sidecar. */
  readonly env?: (name: string) => Record<string, string>;
}

async function startGroup(
  { leaseDuration }: Route,
  { size = 3, secure = true, env: more }: Settings,
): Promise<LocalGroup> {
  // A restarted sidecar must be reachable at the same address.
  const ports = new Map<string, string>();
  for (const name of ["app-0", "app-1", "app-2"]) ports.set(name, String(await freePort()));
  const lease = leaseDuration === undefined ? {} : { TENURE_LEASE_DURATION: leaseDuration };
  const env = (name: string): Record<string, string> => ({
    TENURE_HTTP_PORT: ports.get(name) ?? "",
    ...lease,
    ...more?.(name),
  });
  return LocalGroup.start({ size, secure, defaultTiming: true, env });
}

/** The test fails at its end if any work has overlapped, or has been completed twice. */
export async function startPods(context: TestContext, route: Route, settings: Settings = {}): Promise<Pods> {
  const missing = missingProgram(route.needs);
  context.skip(missing !== null, `needs ${missing}`);
  context.skip(NEEDS !== "", NEEDS.slice(2, -1));
  context.skip(!hasNamespaces, "needs root to create namespaces");
  const waitMs = Math.max(0, nextStartMs - performance.now());
  nextStartMs = performance.now() + waitMs + STAGGER_MS;
  await delay(waitMs);
  const pods = new Pods(await startGroup(route, settings));
  context.onTestFinished(() => pods.close());
  context.onTestFinished(() => {
    expectNoViolation([...pods.violations(), ...(route.violations?.(pods) ?? [])]);
    expect(pods.conflicts(route.mayRepeatLast ?? false)).toEqual([]);
  });
  return pods;
}
