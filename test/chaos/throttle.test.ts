/** Tests CPU throttling as Kubernetes applies it. A machine has either cgroup v1 or v2, so one case is skipped. */
import { spawn } from "node:child_process";
import { expect, it, onTestFinished } from "vitest";
import { waitFor } from "../support/timeout.ts";
import { Throttle, throttleRoot } from "./throttle.ts";

it.for([1, 2])("throttles a process with cgroup v%i", async (version, context) => {
  const root = throttleRoot();
  const own = root?.endsWith("/cpu") === true ? 1 : 2;
  context.skip(process.getuid?.() !== 0 || root === null || own !== version, `needs root and cgroup v${version}`);
  const throttle = new Throttle(`tenure-throttle-${process.pid}`, 0.1);
  const busy = spawn(process.execPath, ["-e", "for (;;);"]);
  onTestFinished(async () => {
    busy.kill("SIGKILL");
    await waitFor(() => expect(busy.signalCode).toBe("SIGKILL"));
    throttle.remove();
  });
  expect(throttle.throttledPeriods).toBe(0);
  throttle.starve(busy.pid ?? 0);
  await waitFor(() => expect(throttle.throttledPeriods).toBeGreaterThan(3));
});
