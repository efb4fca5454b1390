/** Requires a decision for every size or count in the code that the simulation runs: lower it, or explain why not. */
import { readdirSync, readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import * as PRODUCTION from "../../src/base/limits.ts";
import { LIMIT_EVENTS, LIMIT_RANGES } from "./limits.ts";

const SOURCE = new URL("../../src/", import.meta.url);
const SIMULATED_DIRECTORIES = ["job-records", "lease", "lock-protocol", "node", "raft"];
const SIMULATED_FILES = ["api/long-poll.ts", "api/request.ts", "api/waiters.ts", "transport/address-book.ts"];
/** The simulated transport enforces these in place of src/transport. */
const TRANSPORT_LIMITS = ["LOCK_BACKPRESSURE_BYTES", "MAX_PEER_QUEUE_BYTES"];

/** The constants that limits.ts does not lower, by reason. */
const NOT_LOWERED: Readonly<Record<string, readonly string[]>> = {
  "scenario.ts lowers it, because the clients and checks depend on its value": ["MAX_LOCKS", "TOKEN_HEADROOM"],
  "the production value is small enough to be reached": [
    "COMPACT_ENTRIES_PER_JOB",
    "FAST_RETRY_ATTEMPTS",
    "INELIGIBLE_SKIPPED_ATTEMPTS",
    "MAX_JOB_OCCURRENCES",
    "MAX_VOTERS",
    "MAX_WAITER_BYPASSES",
  ],
  "it exceeds the largest supported group, and the checked guarantees do not hold beyond it": [
    "MAX_KNOWN_PEERS",
    "MAX_MEMBERS",
    "MAX_MEMBER_SESSIONS",
    "MAX_REMOVED",
  ],
  "it only validates a name or a number": [
    "LEGACY_TOKEN_RANGE",
    "MAX_CLIENT_LENGTH",
    "MAX_LOCK_NAME_BYTES",
    "MAX_NAME_LENGTH",
    "MAX_TOKEN_BASE",
  ],
  "only a group with an older member reaches it; integration/large-tables.test.ts has one": [
    "MAX_LOCKS_IN_MIXED_GROUP",
  ],
  "it only ranks successors, in larger groups than these; integration/succession.test.ts has one": [
    "MAX_MISSING_CONNECTIONS",
  ],
  "only a failed assertion reaches it": ["MAX_LOOPBACK_ROWS_PER_ENTRY"],
  "it refuses a request before any state changes": ["MAX_OPERATIONS"],
  "a simulated connection has a single client": ["MAX_CLIENTS_PER_CONNECTION"],
  "simulated operators do not list locks": ["LOCKS_PER_PAGE", "MAX_CONFIGURED_LOCKS", "MAX_PAGES"],
  "it counts lease durations, which the simulation varies": ["CHECKS_FOR_OWN_RUN", "CHECKS_FOR_SILENT_POD"],
  "it only shortens a log line": ["MAX_LOGGED_NAMES"],
  "it only delays a membership check by a fraction of a heartbeat interval": ["SMALL_GROUP_SIZE"],
  "it is a unit or a factor, not a threshold": [
    "BACKLOG_TIMEOUT_LEASES",
    "BACKOFF_WINDOW_DELAYS",
    "CATCH_UP_LEASES",
    "EXPIRING_FRACTION",
    "GRANT_UPDATES_PER_TICK",
    "IDS_PER_SEED",
    "LEASE_PER_STALL",
    "MAX_BACKOFF",
    "MAX_ELECTION_BACKOFF",
    "MAX_RENEWAL_GAP",
    "MAX_UNIT_BYTES",
    "MICROSECONDS_PER_SECOND",
    "MIN_PLEDGE_LEASES",
    "PARTNER_TIMEOUT_FRACTION",
    "PAUSE_TOLERANCE_FRACTION",
    "PROMPT_HEARTBEATS",
    "SEED_RANGE",
    "SLOW_SYNC_HEARTBEATS",
    "STALLED_WRITE_LEASES",
    "STRETCH_LEASES",
    "SYNC_REVOCATION_FRACTION",
    "SYNC_TIMEOUT_FRACTION",
    "TOKENS_PER_SECOND",
    "UNRESPONSIVE_HEARTBEATS",
    "WINDOW_UPDATES",
  ],
};

function simulatedSources(): readonly string[] {
  const listed = SIMULATED_DIRECTORIES.flatMap((directory) =>
    readdirSync(new URL(directory, SOURCE), { recursive: true, encoding: "utf8" }).map(
      (file) => `${directory}/${file}`,
    ),
  );
  const files = [...listed.filter((file) => file.endsWith(".ts")), ...SIMULATED_FILES];
  return files.map((file) => readFileSync(new URL(file, SOURCE), "utf8"));
}

/** The numeric constants that a module defines, and the limits that it imports. */
function constantsOf(source: string): readonly string[] {
  const defined = source.matchAll(/(?<=^(?:export )?const )[A-Z_]+(?= = [\dA-Z(][\w\s()*/+.-]*;)/gm);
  const imports = [...source.matchAll(/^import \{[^}]*\}/gm)].join();
  const imported = [...imports.matchAll(/\b[A-Z_]{2,}\b/g)].map(([name]) => name);
  return [
    ...[...defined].map(([name]) => name),
    ...imported.filter((name) => name in PRODUCTION || /^MAX_|_PER_/.test(name)),
  ];
}

function constantOf(field: string): string {
  if (field === "maxJobs") return "MAX_JOB_RECORDS";
  return field.replaceAll(/[A-Z]/g, "_$&").toUpperCase();
}

describe("the limits of the simulation", () => {
  it("classify every constant other than a duration", () => {
    const constants = new Set([...simulatedSources().flatMap(constantsOf), ...TRANSPORT_LIMITS]);
    // Simulated time is cheap, so timeouts expire at their production values.
    const sizes = [...constants].filter((name) => !name.split("_").includes("MS"));
    const classified = [...Object.keys(LIMIT_RANGES).map(constantOf), ...Object.values(NOT_LOWERED).flat()];
    expect(sizes.toSorted(), "add a new limit to LIMIT_RANGES or NOT_LOWERED").toEqual(classified.toSorted());
  });

  it.each(Object.entries(LIMIT_RANGES))("lower %s, and count when it is reached", (name, [, highest]) => {
    const production = new Map(Object.entries(PRODUCTION)).get(constantOf(name));
    expect(production).toBeGreaterThan(highest);
    expect(Object.values(LIMIT_EVENTS)).toContain(name);
  });
});
