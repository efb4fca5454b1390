/** CPU limits, as Kubernetes sets them. A machine has control groups of version 1 or 2: the other test is skipped. */
import { spawn } from "node:child_process";
import { expect, it, onTestFinished, vi } from "vitest";
import { Throttle, throttleRoot } from "./throttle.ts";

it.for([1, 2])("starves a process with control groups of version %i", async (version, context) => {
  const root = throttleRoot();
  const own = root?.endsWith("/cpu") === true ? 1 : 2;
  context.skip(process.getuid?.() !== 0 || root === null || own !== version, `needs root, and version ${version}`);
  const throttle = new Throttle(`tenure-throttle-${process.pid}`, 0.1);
  const busy = spawn(process.execPath, ["-e", "for (;;);"]);
  onTestFinished(async () => {
    busy.kill("SIGKILL");
    await vi.waitFor(() => expect(busy.signalCode).toBe("SIGKILL"));
    throttle.remove();
  });
  expect(throttle.waits).toBe(0);
  throttle.starve(busy.pid ?? 0);
  await vi.waitFor(() => expect(throttle.waits).toBeGreaterThan(3), 20_000);
});
