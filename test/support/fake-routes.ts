/** The routes of all features, over fakes. */
import type { Routes } from "../../src/adapters/api/routes.ts";
import { jobRoutes } from "../../src/features/jobs/routes.ts";
import type { Plan } from "../../src/features/jobs/schedule/plan.ts";
import { type LockRouteLimits, lockRoutes } from "../../src/features/locks/routes.ts";
import { operatorRoutes } from "../../src/features/operator/routes.ts";
import { programRoutes } from "../../src/features/programs/routes.ts";
import type { FakeApplication } from "./fake-application.ts";
import type { FakeLocks } from "./fake-locks.ts";
import { createFakeOperator } from "./fake-operator.ts";

export function fakeRoutes(
  application: FakeApplication,
  locks: FakeLocks,
  limits: Partial<LockRouteLimits> = {},
): readonly Routes[] {
  const plan = (): Plan => {
    // A plan fails whenever the named locks do.
    locks.list();
    return { cursor: { since: 0, seen: 0 }, run: { dueAt: 1, attemptsLeft: 0 }, waitMs: 1_000 };
  };
  return [
    jobRoutes({ list: () => application.jobs(), plan }),
    lockRoutes(locks, limits),
    programRoutes(application),
    operatorRoutes(createFakeOperator(application, locks)),
  ];
}
