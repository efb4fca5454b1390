/**
 * A fixture that serves the lock API over fakes on a free port, and closes it after each test. `faults` collects the
 * errors that the server reports.
 */
import { afterEach } from "vitest";
import { startLockApi, type LockApi, type LockApiLimits } from "../../src/api/server.ts";
import type { ErrorCode } from "../../src/base/errors.ts";
import { createFakeApplication, type FakeApplication } from "./fake-application.ts";
import { createFakeLocks, type FakeLocks } from "./fake-locks.ts";
import { ask, type Answer, type Ask } from "./http.ts";

export interface Bench {
  readonly application: FakeApplication;
  readonly locks: FakeLocks;
  readonly api: LockApi;
  readonly faults: { readonly code: ErrorCode; readonly where: string; readonly message: string }[];
  ask(what: Ask | string): Promise<Answer>;
}

const open = new Set<LockApi>();

afterEach(async () => {
  await Promise.all([...open].map((api) => api.close()));
  open.clear();
});

export async function startBench(
  limits: Partial<LockApiLimits> = {},
  socketPath: string | null = null,
): Promise<Bench> {
  const [application, locks] = [createFakeApplication(), createFakeLocks()];
  const faults: Bench["faults"] = [];
  const api = await startLockApi({
    application,
    overview: application,
    locks,
    host: "127.0.0.1",
    port: 0,
    socketPath,
    onFault: (code, where, message) => faults.push({ code, where, message }),
    limits,
  });
  open.add(api);
  return {
    application,
    locks,
    api,
    faults,
    ask: (what) => ask({ port: api.port, ...(typeof what === "string" ? { path: what } : what) }),
  };
}
