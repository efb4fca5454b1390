/**
 * The versions of a rolling update behind one interface: the current source, and the releases from 0.5.0 on.
 *
 * The records of releases after 0.10.0 have a bundle of current.ts. The earlier ones have only the program, a bundle
 * without exports, so it is evaluated with its entry point replaced by a list of its classes. The adapter for 0.5.0
 * only renames methods.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { compileFunction } from "node:vm";
import { brotliDecompressSync } from "node:zlib";
import { assert } from "../../../src/base/assert.ts";
import type { LockRequest, LockResponse } from "../../../src/features/locks/api.ts";
import type { NodeLocks } from "../../../src/features/locks/service.ts";
import type { ProgramReports } from "../../../src/features/programs/api.ts";
import type { TenureNode } from "../../../src/node/node.ts";
import type { NodeApplication } from "../../../src/node/services/application.ts";
import type { LocalPeer, TransportHandlers } from "../../../src/ports/transport.ts";
import { type Released, releasedPath, releasesSince } from "../../support/released.ts";
import type { Release, Services } from "../black-box/current.ts";

export { CURRENT, type Release, type Services } from "../black-box/current.ts";

/** The classes and functions that are taken from a version. */
interface Program<L> extends Omit<Release, "version" | "createServices"> {
  readonly TenureNode: typeof TenureNode;
  readonly NodeApplication: typeof NodeApplication;
  readonly NodeLocks: new (node: TenureNode, application: NodeApplication) => Services["locks"] & L;
}

/** The releases that a simulated group can start on. */
export const RELEASES: readonly Release[] = [
  loadVersion05(),
  createRelease("0.6.0", loadProgram("0.6.0", 4, "init_kubernetes", "downgradeMessage")),
  createRelease("0.7.0", loadProgram("0.7.0", 5, "init_kubernetes", "downgradeMessage")),
  createRelease("0.8.0", loadProgram("0.8.0", 6, "init_kubernetes", "downgradeMessage")),
  loadWithFeatures("0.9.0", 7),
  loadWithFeatures("0.10.0", 8),
  ...releasesSince("0.10.0").slice(1).map(loadRecorded),
];

/** Consecutive seeds take turns, so every campaign covers the releases equally. */
export function releaseOfSeed(seed: number): Release {
  const release = RELEASES.at((seed - 1) % RELEASES.length);
  assert(release !== undefined, "there must be a release");
  return release;
}

function loadRecorded(version: Released): Release {
  const { CURRENT: release } = run(version, `${unpack(version, "simulation.js.br")}\nreturn simulation;`) as {
    readonly CURRENT: Release;
  };
  return { ...release, version };
}

function createRelease(version: string, program: Program<Pick<NodeLocks, "requestLock">>): Release {
  return {
    ...program,
    version,
    createServices(options) {
      const node = new program.TenureNode(options);
      const application = new program.NodeApplication(node);
      const locks = new program.NodeLocks(node, application);
      const programs = application as NodeApplication & ProgramReports;
      return { node, application, locks, programs, requestLock: (request) => locks.requestLock(request).response };
    },
  };
}

/**
 * @param revision the revision of the peer protocol, which a bundle may have inlined
 * @param leaseModule the bundle's name for the function that initializes the module of `KubernetesGroupLease`
 * @param downgrade the bundle's name for `downgradeMessage`
 */
function loadProgram<L>(version: Released, revision: number, leaseModule: string, downgrade: string): Program<L> {
  return evaluate(
    version,
    `${leaseModule}();
    return {
      TenureNode, NodeApplication, NodeLocks, TenureError, DiskStorage, KubernetesGroupLease, decodeDiallerFrame,
      revision: ${revision}, downgradeMessage: ${downgrade}, encode: encode2,
    };`,
  ) as Program<L>;
}

/** Loads 0.9.0 or 0.10.0, which attach their features as `attachFeatures` does. */
function loadWithFeatures(version: Released, revision: number): Release {
  return evaluate(
    version,
    `init_kubernetes();
    const formats = [JOB_MESSAGES, LOCK_MESSAGES, PROGRAM_MESSAGES, ROLLOUT_MESSAGES, OPERATOR_MESSAGES];
    const codec = new MessageCodec(formats);
    function createServices(options) {
      const node = new TenureNode(options);
      const application = new NodeApplication(node);
      const jobs = new NodeJobs(node, options.limits);
      const locks = new NodeLocks(node, jobs.operations, options.limits ?? {});
      const programs = new NodePrograms(node);
      node.features.push(jobs, locks.hooks, programs, new NodeRollouts(node, programs.runs, options));
      return { node, application, locks, programs, requestLock: (request) => locks.requestLock(request).response };
    }
    return {
      version: "${version}", revision: ${revision}, TenureError, DiskStorage, KubernetesGroupLease, createServices,
      downgradeMessage: codec.downgrade.bind(codec),
      encode: codec.encode.bind(codec),
      decodeDiallerFrame: codec.decode.bind(codec),
    };`,
  ) as Release;
}

/** Runs the statements in place of the released program's entry point, and returns their result. */
function evaluate(version: Released, statements: string): unknown {
  const program = unpack(version, "main.js.br");
  const entryPoint = program.lastIndexOf("\nmain().catch(");
  assert(entryPoint > 0, "the released program must end with a call of main");
  return run(version, `${program.slice(program.indexOf("\n"), entryPoint)}\n${statements}`);
}

function unpack(version: Released, file: string): string {
  return brotliDecompressSync(readFileSync(releasedPath(version, file))).toString();
}

function run(version: Released, source: string): unknown {
  const compiled = compileFunction(source, ["require"], { filename: `tenure-${version}.cjs` });
  return (compiled as (require: NodeJS.Require) => unknown)(createRequire(import.meta.url));
}

interface Version05Locks {
  ask(request: LockRequest): { readonly answer: LockResponse };
}

type Version05Handlers = Omit<TransportHandlers, "error"> & { readonly fault: TransportHandlers["error"] };

function loadVersion05(): Release {
  const program = loadProgram<Version05Locks>("0.5.0", 3, "init_kubernetes_group_lease", "messageFor");
  return {
    ...program,
    version: "0.5.0",
    createServices(options) {
      const { transport } = options;
      const start = transport.start.bind(transport);
      Object.assign(transport, {
        ask: transport.probe.bind(transport),
        start: (local: LocalPeer, handlers: Version05Handlers) => start(local, { ...handlers, error: handlers.fault }),
      });
      const node = new program.TenureNode(options);
      const application = new program.NodeApplication(node);
      const locks = new program.NodeLocks(node, application);
      return { node, application, locks, requestLock: (request) => locks.ask(request).answer };
    },
  };
}
