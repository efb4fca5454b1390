/**
 * The only place that wires: settings in, ports joined, signals handled, one exit status out.
 *
 * 0 after an orderly stop, 1 after a fault, 2 for a bad configuration. Whatever goes wrong beyond that ends the process
 * at once: the lease then lapses by itself, which is the safe outcome.
 */
import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { type LockApi, startLockApi } from "./api/server.ts";
import { messageOf, systemCodeOf, TenureError } from "./base/errors.ts";
import { memberId } from "./base/types.ts";
import { SystemClock } from "./clock/system-clock.ts";
import { readSettings } from "./config/read-settings.ts";
import type { Settings } from "./config/variables.ts";
import { createDnsDiscovery } from "./discovery/dns-discovery.ts";
import { legacyMetrics } from "./compat/metrics.ts";
import type { LegacyOptions } from "./compat/invocation.ts";
import { openGroupLease } from "./group-lease-store/open.ts";
import type { Announcer } from "./kubernetes/announcer.ts";
import type { OnFault } from "./net/http-port.ts";
import { NodeApplication } from "./node/services/application.ts";
import { NodeLocks } from "./node/services/named-locks.ts";
import { TenureNode } from "./node/node.ts";
import type { Entropy } from "./node/options.ts";
import { NodeOverview } from "./node/services/overview.ts";
import { combineObservers } from "./ops/combine.ts";
import { createLogObserver } from "./ops/log-observer.ts";
import { createMetrics, type Metrics } from "./ops/metrics.ts";
import { type OpsServer, startOpsServer } from "./ops/server.ts";
import { createPeerFaults } from "./ops/peer-faults.ts";
import type { Observer } from "./ports/observer.ts";
import type { Storage } from "./ports/storage.ts";
import { openDiskStorage } from "./storage/disk-storage.ts";
import { PeerTransport } from "./transport/peer-transport.ts";

/** Put in by the bundler. */
declare const TENURE_VERSION: string | undefined;
const VERSION = typeof TENURE_VERSION === "string" ? TENURE_VERSION : "0.0.0-dev";

const EXIT_FAULT = 1;
const EXIT_CONFIGURATION = 2;

async function main(): Promise<void> {
  const argv = process.argv.slice(2);
  const reading = argv.length === 0 ? readSettings(process.env, hostname()) : null;
  if (reading?.kind === "settings") return run(reading.settings);
  // A command, a fault, or how an earlier version was run. Loaded here, so that a sidecar has no memory for what it
  // never does.
  const { parseInvocation: understand } = await import("./compat/invocation.ts");
  const meaning = understand(argv, process.env, hostname());
  if (meaning.kind === "sidecar") return run(meaning.settings, meaning.inheritance);
  if (meaning.kind === "command") return runCli(argv);
  const { renderFaults } = await import("./cli/faults.ts");
  process.stderr.write(`${renderFaults(meaning.faults)}\n`);
  process.exitCode = EXIT_CONFIGURATION;
}

async function runCli(argv: readonly string[]): Promise<void> {
  // A reader that has seen enough, such as `head`, is no fault.
  process.stdout.on("error", (error) => process.exit(systemCodeOf(error) === "EPIPE" ? 0 : EXIT_FAULT));
  const { runLegacyCommand: runEarlierCommand } = await import("./compat/commands.ts");
  process.exitCode = await runEarlierCommand(argv, process.env, VERSION);
}

type Log = ReturnType<typeof createLogObserver>;

function report(log: Log, error: unknown): void {
  const code = error instanceof TenureError ? error.code : "internal";
  const stack = error instanceof TenureError ? null : error instanceof Error ? (error.stack ?? null) : null;
  log.observe({ kind: "fatal", code, message: messageOf(error), stack });
  process.exitCode = EXIT_FAULT;
}

/** Says why on the log, as its last line, and ends the process. */
async function end(log: Log, error: unknown): Promise<never> {
  report(log, error);
  await log.end();
  process.exit(EXIT_FAULT);
}

/** The same in this very turn: nobody knows what is broken. */
function die(log: Log, error: unknown): never {
  report(log, error);
  log.flush();
  process.exit(EXIT_FAULT);
}

async function run(settings: Settings, inheritance?: LegacyOptions): Promise<void> {
  const log = createLogObserver({ level: settings.logLevel, alsoAs: inheritance?.events });
  for (const { setting, instead } of inheritance?.ignored ?? [])
    log.observe({ kind: "settingIgnored", setting, instead });
  process.on("uncaughtException", (error) => die(log, error));
  process.on("unhandledRejection", (error) => die(log, error));
  try {
    await serve(settings, log, inheritance);
  } catch (error) {
    await end(log, error);
  }
}

async function serve(settings: Settings, log: Log, inheritance?: LegacyOptions): Promise<void> {
  const toStop = stopSignal();
  const clock = new SystemClock();
  // The metrics sample the node, and the node reports to the metrics: one of them has to come second.
  const metrics = createMetrics({
    version: VERSION,
    sample: () => overview.sample(),
    ready: () => application.ready(),
    watch: {
      ...settings,
      now: () => clock.now(),
      lateMs: (part) => clock.lateMs(part),
      members: () => overview.cluster().members,
      certificateNotAfterMs: () => transport.certificateNotAfterMs(),
    },
    more: legacyMetrics(inheritance?.replicas ?? null),
  });
  const faults = createPeerFaults(() => clock.monotonic());
  const observer = combineObservers([log, metrics, faults]);
  const discovery = createDnsDiscovery({
    service: settings.service,
    defaultPort: settings.peerPort,
    server: settings.dnsServer,
  });
  const transport = new PeerTransport({
    host: settings.peerHost,
    port: settings.peerPort,
    service: settings.service,
    tlsDir: settings.tlsDir,
    random: Math.random,
  });
  const node = new TenureNode({
    ...settings,
    timing: settings,
    version: VERSION,
    clock,
    storage: await openStorage(settings.dataDir, observer),
    transport,
    groupLease: await openGroupLease(settings.groupLease, settings.group).then(inheritance?.guard),
    addresses: () => discovery.addresses().catch((error: unknown) => withoutDns(settings, error)),
    entropy: SYSTEM_ENTROPY,
    observer,
    // The node is silent by now.
    fatal: (error) => void end(log, error),
  });
  let announcer: Announcer | null = null;
  const application = new NodeApplication(node);
  const overview = new NodeOverview(node, application, () => announcer?.trouble() ?? null, faults.recent);
  const parts = { application, overview, locks: new NodeLocks(node, application) };
  announcer = await announceHolder(settings, application, observer);
  const { api, ops } = await startServers(settings, parts, metrics, observer);
  await node.start();
  observer.observe({ kind: "listening", api: api.port, ops: ops.port, peers: transport.port });

  observer.observe({ kind: "stopping", signal: await toStop });
  await node.leave(settings.sigterm === "handover" ? 0 : settings.drainTimeoutMs);
  const followed = announcer?.stop();
  await api.close();
  await node.close();
  await ops.close();
  discovery.close();
  await followed;
  observer.observe({ kind: "stopped" });
  await log.end();
  // A fault may have come while it stopped.
  process.exit();
}

/** A group on one machine needs no DNS: its members find the leader in the file. */
function withoutDns({ groupLease }: Settings, error: unknown): [] {
  if (groupLease.kind === "file") return [];
  throw error;
}

const SYSTEM_ENTROPY: Entropy = {
  id: () => memberId(randomBytes(16).toString("hex")),
  seed: () => randomBytes(4).readUInt32LE(),
};

/** Null where there is nobody to tell. */
async function announceHolder(
  { groupLease, leaderService, name }: Settings,
  application: NodeApplication,
  observer: Observer,
): Promise<Announcer | null> {
  const lease = groupLease.kind === "object" ? groupLease.name : null;
  if (lease === null && leaderService === null) return null;
  const { startAnnouncer } = await import("./kubernetes/announcer.ts");
  const announcer = startAnnouncer({
    service: leaderService,
    lease,
    pod: name,
    token: () => application.standing().token,
    isVacant: () => application.standing().name === null,
    failed: ({ code, message }, where) => observer.observe({ kind: "fault", code, where, message }),
  });
  application.onChange(() => announcer.changed());
  return announcer;
}

function openStorage(directory: string, observer: Observer): Promise<Storage> {
  return openDiskStorage({
    directory,
    observer: {
      synced: (durationMs) => observer.observe({ kind: "storageSynced", durationMs }),
      tailCut: (bytes) => observer.observe({ kind: "storageTailCut", bytes }),
    },
  });
}

async function startServers(
  settings: Settings,
  { application, overview, locks }: { application: NodeApplication; overview: NodeOverview; locks: NodeLocks },
  metrics: Metrics,
  observer: Observer,
): Promise<{ readonly api: LockApi; readonly ops: OpsServer }> {
  const onFault: OnFault = (code, where, message) => observer.observe({ kind: "fault", code, where, message });
  const ops = await startOpsServer({
    host: settings.opsHost,
    port: settings.opsPort,
    ready: () => application.ready(),
    live: () => application.live(),
    metrics,
    onFault,
  });
  const api = await startLockApi({
    application,
    overview,
    locks,
    host: settings.httpHost,
    port: settings.httpPort,
    socketPath: settings.httpSocket,
    onFault,
  });
  return { api, ops };
}

/** The first signal stops in order; the second one at once, because somebody is waiting. */
function stopSignal(): Promise<string> {
  return new Promise((resolve) => {
    const onSignal = (signal: string): void => {
      process.once("SIGTERM", () => process.exit(EXIT_FAULT));
      process.once("SIGINT", () => process.exit(EXIT_FAULT));
      resolve(signal);
    };
    process.once("SIGTERM", onSignal);
    process.once("SIGINT", onSignal);
  });
}

// There is no log yet.
main().catch((error: unknown) => {
  process.stderr.write(`tenure: ${error instanceof TenureError ? error.code : "internal"}: ${messageOf(error)}\n`);
  process.exit(EXIT_FAULT);
});
