/**
 * The entry point and composition root: reads the settings, wires the modules together and handles signals.
 *
 * The exit status is 0 after a graceful shutdown, 1 after a fatal error and 2 for an invalid configuration. Any
 * unexpected error ends the process immediately. Its lease then expires, which is the safe outcome.
 */
import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { type LockApi, type LockApiOptions, startLockApi } from "./api/server.ts";
import { messageOf, systemCodeOf, TenureError } from "./base/errors.ts";
import { memberId } from "./base/types.ts";
import { VERSION } from "./base/version.ts";
import type * as Cli from "./cli/run-command.ts";
import { platformProblem } from "./config/platform.ts";
import { SystemClock } from "./clock/system-clock.ts";
import { podRevisionOf } from "./config/environment.ts";
import { readSettings } from "./config/read-settings.ts";
import type { Settings } from "./config/variables.ts";
import { createDnsDiscovery } from "./discovery/dns-discovery.ts";
import { legacyMetrics } from "./compat/metrics.ts";
import type { LegacyOptions } from "./compat/invocation.ts";
import { openGroupLease } from "./group-lease-store/open.ts";
import type { Announcer } from "./kubernetes/announcer.ts";
import type { OnFault } from "./net/http-port.ts";
import { NodeApplication } from "./node/services/application.ts";
import { NodeLocks } from "./features/locks/service.ts";
import { TenureNode } from "./node/node.ts";
import type { Entropy } from "./node/options.ts";
import { NodeOperator } from "./features/operator/service.ts";
import { NodeOverview } from "./node/services/overview.ts";
import { combineObservers } from "./ops/combine.ts";
import { createLogObserver } from "./ops/log-observer.ts";
import { createMetrics, type Metrics } from "./ops/metrics.ts";
import { type OpsServer, startOpsServer } from "./ops/server.ts";
import { createPeerFaults } from "./ops/peer-faults.ts";
import type { Observer } from "./ports/observer.ts";
import type { Storage } from "./ports/storage.ts";
import { openDiskStorage } from "./storage/disk-storage.ts";
import { openVerdictFile } from "./features/rollouts/verdict-file.ts";
import { PeerTransport } from "./transport/peer-transport.ts";

const EXIT_FAILURE = 1;
const EXIT_CONFIGURATION = 2;

async function main(): Promise<void> {
  const argv = process.argv.slice(2);
  requireSupportedNode();
  if (argv.length === 0 || argv[0] === "dev" || argv[0] === "run") requireSupportedPlatform();
  if (argv[0] === "dev") return runDevGroup(argv.slice(1));
  if (argv[0] === "inject") return injectManifests(argv.slice(1));
  // Commands and legacy support are loaded lazily, so that an ordinary sidecar spends no memory on them.
  if (argv.length === 0) {
    const result = readSettings(process.env, hostname());
    return result.kind === "settings" ? run(result.settings) : runLegacy(argv);
  }
  const { isCommand, runCommand } = await import("./cli/run-command.ts");
  return isCommand(argv) ? runCli(runCommand, argv) : runLegacy(argv);
}

/** Runs an invocation that is valid only for an earlier version, or reports its errors. */
async function runLegacy(argv: readonly string[]): Promise<void> {
  const { parseInvocation } = await import("./compat/invocation.ts");
  const invocation = parseInvocation(argv, process.env, hostname());
  if (invocation.kind === "sidecar") return run(invocation.settings, invocation.legacy);
  if (invocation.kind === "command") return runCli((await import("./compat/commands.ts")).runLegacyCommand, argv);
  const { renderConfigErrors: renderFaults } = await import("./cli/config-errors.ts");
  process.stderr.write(`${renderFaults(invocation.faults)}\n`);
  process.exitCode = EXIT_CONFIGURATION;
}

/**
 * An installed command runs on the user's Node.js, and npm only warns if that is too old. Node.js 22 is not supported,
 * but the commands start on it, so it is not refused.
 */
function requireSupportedNode(): void {
  if ("withResolvers" in Promise) return;
  const advice = "In a clone, run node_modules/.bin/node dist/main.js";
  process.stderr.write(`tenure: commands require Node.js 24 or later; found ${process.versions.node}. ${advice}\n`);
  process.exit(EXIT_FAILURE);
}

function requireSupportedPlatform(): void {
  const problem = platformProblem(process.platform);
  if (problem === null) return;
  process.stderr.write(`tenure: ${problem}\n`);
  process.exit(EXIT_FAILURE);
}

async function runDevGroup(args: readonly string[]): Promise<void> {
  const { runDev } = await import("./cli/dev.ts");
  const status = await runDev(args, (settings) =>
    startSidecar(settings, createLogObserver({ level: settings.logLevel }), { isThrowaway: true }),
  );
  // Replicas that have already started would keep the process alive.
  if (status !== 0) process.exit(status);
}

/** A reader that closes the pipe early, such as `head`, is not an error. */
function tolerateClosedPipe(): void {
  process.stdout.on("error", (error) => process.exit(systemCodeOf(error) === "EPIPE" ? 0 : EXIT_FAILURE));
}

async function injectManifests(args: readonly string[]): Promise<void> {
  tolerateClosedPipe();
  const { runInject } = await import("./inject/inject.ts");
  process.exitCode = await runInject(args);
}

async function runCli(dispatch: typeof Cli.runCommand, argv: readonly string[]): Promise<void> {
  tolerateClosedPipe();
  process.exitCode = await dispatch(argv, process.env, VERSION);
}

type Log = ReturnType<typeof createLogObserver>;

function logFatal(log: Log, error: unknown): void {
  const code = error instanceof TenureError ? error.code : "internal";
  const stack = error instanceof TenureError ? null : error instanceof Error ? (error.stack ?? null) : null;
  log.observe({ kind: "fatal", code, message: messageOf(error), stack });
  process.exitCode = EXIT_FAILURE;
}

/** Logs the error as the last line, waits for the log to be written, and exits. */
async function exitAfterLogging(log: Log, error: unknown): Promise<never> {
  logFatal(log, error);
  await log.end();
  process.exit(EXIT_FAILURE);
}

/** Logs the error and exits synchronously, because no state can be trusted after an uncaught exception. */
function exitImmediately(log: Log, error: unknown): never {
  logFatal(log, error);
  log.flush();
  process.exit(EXIT_FAILURE);
}

async function run(settings: Settings, legacy?: LegacyOptions): Promise<void> {
  const log = createLogObserver({ level: settings.logLevel, aliases: legacy?.events });
  for (const { setting, instead } of legacy?.ignored ?? []) log.observe({ kind: "settingIgnored", setting, instead });
  process.on("uncaughtException", (error) => exitImmediately(log, error));
  process.on("unhandledRejection", (error) => exitImmediately(log, error));
  try {
    await serve(settings, log, legacy);
  } catch (error) {
    await exitAfterLogging(log, error);
  }
}

async function serve(settings: Settings, log: Log, legacy?: LegacyOptions): Promise<void> {
  const signalReceived = stopSignal();
  const sidecar = await startSidecar(settings, log, { legacy });
  await sidecar.stop(await signalReceived);
  await log.end();
  // No explicit status: an error during the shutdown may have set `process.exitCode`.
  process.exit();
}

interface StartOptions {
  readonly legacy?: LegacyOptions | undefined;
  /** Set only by `tenure dev`; see `NodeOptions.isThrowaway`. */
  readonly isThrowaway?: boolean;
}

interface Sidecar {
  readonly ports: { readonly api: number; readonly ops: number };
  readonly ready: () => boolean;
  /** Shuts down gracefully. */
  readonly stop: (signal: string) => Promise<void>;
}

async function startSidecar(
  settings: Settings,
  log: Log,
  { legacy, isThrowaway = false }: StartOptions,
): Promise<Sidecar> {
  const clock = new SystemClock();
  // The metrics sample the node and the node reports to the metrics, so these callbacks refer to later declarations.
  const metrics = createMetrics({
    version: VERSION,
    sample: () => overview.sample(),
    ready: () => application.ready(),
    alerting: {
      ...settings,
      now: () => clock.now(),
      timerLagMs: (quantile) => clock.timerLagMs(quantile),
      members: () => overview.cluster().members,
      certificateNotAfterMs: () => transport.certificateNotAfterMs(),
    },
    extra: legacyMetrics(legacy?.replicas ?? null),
  });
  const peerFaults = createPeerFaults(() => clock.monotonic());
  let announcer: Announcer | null = null;
  const observer = combineObservers([log, metrics, peerFaults, { observe: (event) => announcer?.observe(event) }]);
  const { service, peerPort, dnsServer } = settings;
  const discovery = createDnsDiscovery({ service, defaultPort: peerPort, server: dnsServer });
  const transport = createTransport(settings);
  const node = new TenureNode({
    ...settings,
    timing: settings,
    // A Service's name has the form SERVICE.NAMESPACE.svc.DOMAIN.
    namespace: /^[^.]+\.(?<namespace>[^.]+)\.svc\b/u.exec(settings.service)?.groups?.["namespace"],
    podRevision: podRevisionOf(process.env),
    limits: { maxLocks: settings.maxLocks },
    version: VERSION,
    clock,
    storage: await openStorage(settings.dataDir, observer),
    verdictStore: openVerdictFile(settings.dataDir),
    transport,
    groupLease: await openGroupLease(settings.groupLease, settings.group, observer).then(legacy?.guard),
    isThrowaway,
    // A throwaway group must not contact sidecars outside its own process.
    addresses: async () =>
      isThrowaway ? [] : discovery.addresses().catch((error: unknown) => tolerateDnsFailure(settings, error)),
    entropy: SYSTEM_ENTROPY,
    observer,
    // The node has already stopped sending messages.
    fatal: (error) => void exitAfterLogging(log, error),
  });
  const application = new NodeApplication(node);
  const overview = new NodeOverview(node, application, () => announcer?.serviceError() ?? null, peerFaults.recent);
  const services = { application, overview, operator: new NodeOperator(node), locks: new NodeLocks(node) };
  announcer = await announceHolder(settings, services, observer);
  const { api, ops } = await startServers(settings, services, metrics, observer);
  await node.start();
  observer.observe({ kind: "listening", api: api.port, ops: ops.port, peers: transport.port });

  const stop = async (signal: string): Promise<void> => {
    observer.observe({ kind: "stopping", signal });
    await node.leave(settings.sigterm === "handover" ? 0 : settings.drainTimeoutMs);
    const announcerStopped = announcer?.stop();
    await api.close();
    await node.close();
    await ops.close();
    discovery.close();
    await announcerStopped;
    observer.observe({ kind: "stopped" });
  };
  return { ports: { api: api.port, ops: ops.port }, ready: () => application.ready(), stop };
}

function createTransport({ peerHost, peerPort, service, tlsDir }: Settings): PeerTransport {
  return new PeerTransport({ host: peerHost, port: peerPort, service, tlsDir, random: Math.random });
}

/** Ignores a DNS failure for a group on one machine, whose members find the leader through the group lease file. */
function tolerateDnsFailure({ groupLease }: Settings, error: unknown): [] {
  if (groupLease.kind === "file") return [];
  throw error;
}

const SYSTEM_ENTROPY: Entropy = {
  id: () => memberId(randomBytes(16).toString("hex")),
  seed: () => randomBytes(4).readUInt32LE(),
};

/** Starts publishing the leader to Kubernetes. Returns null if there is nothing to publish. */
async function announceHolder(
  { groupLease, leaderService, leaderLabel, leaderDeletionCost, name, podUid }: Settings,
  { application, overview }: { readonly application: NodeApplication; readonly overview: NodeOverview },
  observer: Observer,
): Promise<Announcer | null> {
  const lease = groupLease.kind === "object" ? groupLease.name : null;
  const isMarked = leaderLabel || leaderDeletionCost !== null;
  if (lease === null && leaderService === null && !isMarked) return null;
  const predecessor = (): string | null => overview.history().tenures.find((past) => past.name !== name)?.name ?? null;
  const holder = (): string | null => application.status().name;
  const { startAnnouncer } = await import("./kubernetes/announcer.ts");
  const announcer = startAnnouncer({
    service: leaderService,
    lease,
    marks: isMarked ? { label: leaderLabel, deletionCost: leaderDeletionCost, podUid, predecessor, holder } : undefined,
    pod: name,
    podUid,
    token: () => application.status().token,
    isVacant: () => holder() === null,
    cause: () => overview.cause(),
    onError: ({ code, message }, where) => observer.observe({ kind: "fault", code, where, message }),
  });
  application.onChange(() => announcer.notifyChanged());
  return announcer;
}

function openStorage(directory: string, observer: Observer): Promise<Storage> {
  return openDiskStorage({
    directory,
    observer: {
      synced: (durationMs) => observer.observe({ kind: "storageSynced", durationMs }),
      tornWriteTruncated: (bytes) => observer.observe({ kind: "storageTailCut", bytes }),
    },
  });
}

async function startServers(
  settings: Settings,
  {
    application,
    ...services
  }: { application: NodeApplication } & Pick<LockApiOptions, "overview" | "operator" | "locks">,
  metrics: Metrics,
  observer: Observer,
): Promise<{ readonly api: LockApi; readonly ops: OpsServer }> {
  const onFault: OnFault = (code, where, message) => observer.observe({ kind: "fault", code, where, message });
  const ops = await startOpsServer({
    host: settings.opsHost,
    port: settings.opsPort,
    ready: () => application.ready(),
    recovering: () => application.recovering(),
    objection: () => application.objection(),
    live: () => application.live(),
    metrics,
    onFault,
  });
  const api = await startLockApi({
    application,
    ...services,
    host: settings.httpHost,
    port: settings.httpPort,
    socketPath: settings.httpSocket,
    onFault,
  });
  return { api, ops };
}

/** Resolves on the first signal, which starts a graceful shutdown. A second signal exits immediately. */
function stopSignal(): Promise<string> {
  return new Promise((resolve) => {
    const onSignal = (signal: string): void => {
      process.once("SIGTERM", () => process.exit(EXIT_FAILURE));
      process.once("SIGINT", () => process.exit(EXIT_FAILURE));
      resolve(signal);
    };
    process.once("SIGTERM", onSignal);
    process.once("SIGINT", onSignal);
  });
}

// An error that reaches this handler occurred before the logger was created.
main().catch((error: unknown) => {
  process.stderr.write(`tenure: ${error instanceof TenureError ? error.code : "internal"}: ${messageOf(error)}\n`);
  process.exit(EXIT_FAILURE);
});
