/** The layout of a fixture in test/compat/formats: stored data, and what its release reported while writing it. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

export const FORMATS = join(import.meta.dirname, "../formats");

/** A data directory, the directory of a file-based group lease, and a Lease object. A fixture has one or two. */
export const DATA = "data";
export const LEASE_DIRECTORY = "group";
export const LEASE_OBJECT = "lease.json";

/** The path of the Lease object in the API server. */
export const LEASE_PATH = "/apis/coordination.k8s.io/v1/namespaces/test/leases/app-peers";

export const OBSERVED = "observed.json";

export interface ObservedJob {
  readonly name: string;
  readonly dueAt: number;
  /** Absent if the release recorded no outcomes. */
  readonly outcome?: string;
}

/** The responses of the release's own HTTP API, which do not depend on any code that reads the fixture. */
export interface Observed {
  /** The highest fencing token of the default lock. */
  readonly token: number;
  readonly jobs: readonly ObservedJob[];
}

export function observedIn(fixture: string): Observed {
  return JSON.parse(readFileSync(join(FORMATS, fixture, OBSERVED), "utf8")) as Observed;
}

/** The names of the fixtures that contain the file or directory `part`. */
export function fixturesWith(part: string): readonly string[] {
  const fixtures = readdirSync(FORMATS, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  return fixtures.map(({ name }) => name).filter((name) => readdirSync(join(FORMATS, name)).includes(part));
}
