/**
 * A fixture that serves the lock API over fakes on a free port, and closes it after each test. `faults` collects the
 * errors that the server reports.
 */
import { afterEach } from "vitest";
import { startLockApi, type LockApi, type LockApiLimits } from "../../src/adapters/api/server.ts";
import type { ErrorCode } from "../../src/base/errors.ts";
import { createFakeApplication, type FakeApplication } from "./fake-application.ts";
import { createFakeLocks, type FakeLocks } from "./fake-locks.ts";
import { sendRequest, type TestResponse, type TestRequest } from "./http.ts";
import type { LockRouteLimits } from "../../src/features/locks/routes.ts";
import { fakeRoutes } from "./fake-routes.ts";
import { HANG_TIMEOUT_MS } from "./timeout.ts";

export interface ApiFixture {
  readonly application: FakeApplication;
  readonly locks: FakeLocks;
  readonly api: LockApi;
  readonly faults: { readonly code: ErrorCode; readonly where: string; readonly message: string }[];
  request(what: TestRequest | string): Promise<TestResponse>;
}

/** A slow machine must not trigger the server's timeouts. A test of those timeouts passes its own settings. */
const settings = { connectionsCheckingInterval: HANG_TIMEOUT_MS, keepAliveTimeout: HANG_TIMEOUT_MS };

const open = new Set<LockApi>();

afterEach(async () => {
  await Promise.all([...open].map((api) => api.close()));
  open.clear();
});

export async function startApiFixture(
  limits: Partial<LockApiLimits & LockRouteLimits> = {},
  socketPath: string | null = null,
): Promise<ApiFixture> {
  const [application, locks] = [createFakeApplication(), createFakeLocks()];
  const faults: ApiFixture["faults"] = [];
  const api = await startLockApi({
    application,
    overview: application,
    features: fakeRoutes(application, locks, limits),
    host: "127.0.0.1",
    port: 0,
    socketPath,
    onFault: (code, where, message) => faults.push({ code, where, message }),
    limits: { settings, ...limits },
  });
  open.add(api);
  return {
    application,
    locks,
    api,
    faults,
    request: (what) => sendRequest({ port: api.port, ...(typeof what === "string" ? { path: what } : what) }),
  };
}
