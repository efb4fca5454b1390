/** Provides the elections of a row. The cluster runs only one row's pods at a time. */
import { setTimeout as delay } from "node:timers/promises";
import { Election, type InstallOptions, kubectl, type System, SYSTEMS } from "./election.ts";

/** Long enough for a new group to settle, for a deleted leader to stop, and for a thawed one to step down. */
export const SETTLE_MS = 13_000;
/** tenure adopts the group lease duration for three voters after one minute. */
export const WARM_UP_MS = 60_000;

let installed = 0;
let shared: readonly Election[] | null = null;

async function removeAll(): Promise<void> {
  shared = null;
  // The garbage collector would give the full grace period to the workers that ignore SIGTERM.
  await kubectl(["delete", "statefulsets", "--all", "--cascade=orphan"]);
  await kubectl(["delete", "deployments,replicasets", "--all"]);
  await kubectl(["delete", "pods", "--all", "--grace-period=1"]);
}

async function add(system: System, options?: InstallOptions): Promise<Election> {
  installed += 1;
  const election = new Election(system, String(installed));
  await election.install(options);
  return election;
}

/** Replaces all elections with one for each system, followed by the variants. */
export async function install(
  options: InstallOptions = {},
  ...variants: readonly (readonly [System, InstallOptions])[]
): Promise<readonly Election[]> {
  await removeAll();
  const elections = await Promise.all(
    [...SYSTEMS.map((system) => [system, options] as const), ...variants].map((each) => add(...each)),
  );
  await delay(SETTLE_MS);
  await Promise.all(elections.map((election) => election.waitUntilSteady()));
  return elections;
}

/** Elections with the default options. Consecutive rows share them, because new ones take a minute to warm up. */
export async function sharedElections(): Promise<readonly Election[]> {
  if (shared === null) {
    shared = await install();
    await delay(WARM_UP_MS);
  }
  await Promise.all(shared.map((election) => election.waitUntilSteady()));
  return shared;
}

/** Replaces all elections with a single one of tenure, and returns as soon as it has a leader. */
export async function installTenure(): Promise<Election> {
  await removeAll();
  return add("tenure");
}
