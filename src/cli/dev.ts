/**
 * `tenure dev`: a throwaway group for local development, which needs no configuration.
 *
 * All replicas run in this process, so none survives a `kill -9`. Their state, including the group lease, is in a new
 * private directory. No earlier group can have granted a lock there, which is why the first leader may skip its grace
 * period. No setting has that effect on an ordinary sidecar.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { TenureError } from "../base/errors.ts";
import { MAX_GROUP_LEASE_DURATION_MS } from "../base/limits.ts";
import type { Environment } from "../config/environment.ts";
import { readSettings, type SettingsResult } from "../config/read-settings.ts";
import { type Settings, VARIABLES } from "../config/variables.ts";
import { renderConfigErrors } from "./config-errors.ts";
import { printable, renderTable } from "./format.ts";
import { renderHelp } from "./help.ts";
import { EXIT, print, reportErrors, usageError } from "./output.ts";

const OPTIONS = {
  replicas: { type: "string", default: "1" },
  port: { type: "string", default: VARIABLES.httpPort.default.display },
  help: { type: "boolean", short: "h" },
} as const;

const HOST = "127.0.0.1";
const MAX_REPLICAS = 9;
const MAX_PORT = 65_535;
const READY_POLL_INTERVAL_MS = 10;

/** Setting either of these restores the detection of frozen holders. */
const TIMEOUTS = [VARIABLES.applicationTimeoutMs, VARIABLES.renewalTimeoutMs];
/** The variables that apply. None of them can point the group at existing state, or expose it to other machines. */
const HONORED: ReadonlySet<string> = new Set(
  [
    ...TIMEOUTS,
    VARIABLES.drainTimeoutMs,
    VARIABLES.leaseDurationMs,
    VARIABLES.maxLeaseStretch,
    VARIABLES.heartbeatIntervalMs,
    VARIABLES.clockDrift,
    VARIABLES.maxLocks,
    VARIABLES.priority,
    VARIABLES.priorityTakeoverDelayMs,
    VARIABLES.logLevel,
  ].map(({ name }) => name),
);

export interface DevSidecar {
  readonly ports: { readonly api: number; readonly ops: number };
  readonly ready: () => boolean;
}

export type StartDevSidecar = (settings: Settings, keepsPausedHolders: boolean) => Promise<DevSidecar>;

/** Resolves to the exit status once the group is ready or has failed to start. After a failure, exit the process. */
export function runDev(args: readonly string[], env: Environment, start: StartDevSidecar): Promise<number> {
  return reportErrors(async () => {
    const { values } = parseArgs({ args: [...args], options: OPTIONS });
    if (values.help === true) return print(renderHelp("dev"));
    const replicas = parseInteger(values.replicas, 1, MAX_REPLICAS);
    if (replicas === null) return usageError(`--replicas must be a whole number from 1 to ${MAX_REPLICAS}`);
    const maxPort = MAX_PORT - replicas + 1;
    const port = parseInteger(values.port, 0, maxPort);
    if (port === null) return usageError(`--port must be a whole number from 0 to ${maxPort}`);

    const given = selectVariables(env);
    const directory = createStateDirectory();
    const group: Settings[] = [];
    for (let ordinal = 0; ordinal < replicas; ordinal += 1) {
      const result = settingsOf(given, directory, `dev-${ordinal}`, port === 0 ? 0 : port + ordinal);
      if (result.kind === "faults") {
        console.error(renderConfigErrors(result.faults));
        return EXIT.usage;
      }
      // No deadline exceeds the group lease, so its default would leave a long leader lease unusable.
      const groupLeaseDurationMs = VARIABLES.leaseDurationMs.name in given ? MAX_GROUP_LEASE_DURATION_MS : null;
      group.push({ ...result.settings, groupLeaseDurationMs });
    }

    const keepsPausedHolders = TIMEOUTS.every(({ name }) => given[name] === undefined);
    const startReplica = async (settings: Settings): Promise<readonly string[]> => {
      const { ports, ready } = await start(settings, keepsPausedHolders).catch(explainPortConflict);
      while (!ready()) await delay(READY_POLL_INTERVAL_MS);
      return [settings.name, `http://${HOST}:${ports.api}/`, `http://${HOST}:${ports.ops}/metrics`];
    };
    // The first replica bootstraps the group, and the others find it in the group lease.
    const first = await Promise.all(group.slice(0, 1).map(startReplica));
    const others = await Promise.all(group.slice(1).map(startReplica));
    print(renderTable([["POD", "API AND STATUS PAGE", "METRICS"], ...first, ...others]).join("\n"));
    return print("\nReady. For development only: all state is discarded on exit. Press Ctrl+C to stop.");
  });
}

function parseInteger(text: string, min: number, max: number): number | null {
  const value = /^\d+$/u.test(text) ? Number(text) : Number.NaN;
  return value >= min && value <= max ? value : null;
}

/** The whole group ends at once, so a signal needs no drain or handover. */
function createStateDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "tenure-dev-"));
  // A write that is in flight may still create a file, hence the retries.
  process.on("exit", () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }));
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(EXIT.ok));
  return directory;
}

/** Returns the variables that apply, and reports the others. */
function selectVariables(env: Environment): Environment {
  const given = Object.entries(env).filter(([name, value = ""]) => name.startsWith("TENURE_") && value.trim() !== "");
  const ignored = given.map(([name]) => name).filter((name) => !HONORED.has(name));
  if (ignored.length > 0) console.error(printable(`tenure: dev ignores ${ignored.toSorted().join(", ")}`));
  return Object.fromEntries(given.filter(([name]) => HONORED.has(name)));
}

function settingsOf(given: Environment, directory: string, name: string, port: number): SettingsResult {
  const variables = {
    TENURE_GROUP: "dev",
    TENURE_NAME: name,
    TENURE_GROUP_LEASE: `file:${join(directory, "group")}`,
    TENURE_DATA_DIR: join(directory, name),
    TENURE_INSECURE_PEERS: "true",
    TENURE_HTTP_PORT: String(port),
    TENURE_PEER_HOST: HOST,
    TENURE_PEER_PORT: "0",
    TENURE_OPS_HOST: HOST,
    TENURE_OPS_PORT: "0",
    TENURE_LOG_LEVEL: "warn",
  };
  return readSettings({ ...variables, ...given }, name);
}

function explainPortConflict(error: unknown): never {
  if (!(error instanceof TenureError) || error.code !== "listen_failed") throw error;
  throw new TenureError(error.code, `${error.message}. Stop the other process, or choose another port with --port`);
}
