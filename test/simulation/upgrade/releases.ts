/**
 * The two versions of a rolling update behind one interface: the current source, and the program that was released as
 * 0.5.0. That program is a bundle without exports, so it is evaluated with its entry point replaced by a list of its
 * classes. The adapter only renames methods.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { compileFunction } from "node:vm";
import { brotliDecompressSync } from "node:zlib";
import { assert } from "../../../src/base/assert.ts";
import { TenureError } from "../../../src/base/errors.ts";
import { KubernetesGroupLease } from "../../../src/group-lease-store/kubernetes.ts";
import type { KubernetesApi } from "../../../src/kubernetes/api.ts";
import { TenureNode } from "../../../src/node/node.ts";
import type { NodeOptions } from "../../../src/node/options.ts";
import { NodeApplication } from "../../../src/node/services/application.ts";
import { NodeLocks } from "../../../src/node/services/named-locks.ts";
import type { GroupLeaseStore } from "../../../src/ports/group-lease.ts";
import type { LockRequest, LockResponse } from "../../../src/ports/named-locks.ts";
import { type LocalPeer, REVISION, type TransportHandlers } from "../../../src/ports/transport.ts";
import { DiskStorage } from "../../../src/storage/disk-storage.ts";
import { decodeDiallerFrame, encode } from "../../../src/transport/codec.ts";
import { downgradeMessage } from "../../../src/transport/handshake.ts";
import { releasedPath } from "../../support/released.ts";

/** The part of a sidecar that main.ts and an application use. */
export interface Services {
  readonly node: Pick<TenureNode, "start" | "leave" | "close" | "groupId">;
  readonly application: Pick<NodeApplication, "leader" | "resign" | "ready" | "onChange">;
  readonly locks: Pick<NodeLocks, "resign">;
  readonly requestLock: (request: LockRequest) => LockResponse;
}

export interface Release {
  readonly version: string;
  readonly revision: number;
  readonly TenureError: typeof TenureError;
  readonly DiskStorage: typeof DiskStorage;
  readonly KubernetesGroupLease: new (api: KubernetesApi, name: string, group: string) => GroupLeaseStore;
  readonly downgradeMessage: typeof downgradeMessage;
  readonly encode: typeof encode;
  readonly decodeDiallerFrame: typeof decodeDiallerFrame;
  readonly createServices: (options: NodeOptions) => Services;
}

export const CURRENT: Release = {
  version: "current",
  revision: REVISION,
  TenureError,
  DiskStorage,
  KubernetesGroupLease,
  downgradeMessage,
  encode,
  decodeDiallerFrame,
  createServices(options) {
    const node = new TenureNode(options);
    const application = new NodeApplication(node);
    const locks = new NodeLocks(node, application);
    return { node, application, locks, requestLock: (request) => locks.requestLock(request).response };
  },
};

export const PREVIOUS: Release = loadPrevious();

interface Bundle extends Omit<Release, "version" | "createServices"> {
  readonly TenureNode: typeof TenureNode;
  readonly NodeApplication: typeof NodeApplication;
  readonly NodeLocks: new (
    node: TenureNode,
    application: NodeApplication,
  ) => Services["locks"] & { ask(request: LockRequest): { readonly answer: LockResponse } };
}

type PreviousHandlers = Omit<TransportHandlers, "error"> & { readonly fault: TransportHandlers["error"] };

function loadPrevious(): Release {
  const program = brotliDecompressSync(readFileSync(releasedPath("0.5.0", "main.js.br"))).toString();
  const entryPoint = program.lastIndexOf("\nmain().catch(");
  assert(entryPoint > 0, "the released program must end with a call of main");
  const source = `${program.slice(program.indexOf("\n"), entryPoint)}
    init_kubernetes_group_lease();
    return {
      TenureNode, NodeApplication, NodeLocks, TenureError, DiskStorage, KubernetesGroupLease, decodeDiallerFrame,
      revision: REVISION, downgradeMessage: messageFor, encode: encode2,
    };`;
  const evaluate = compileFunction(source, ["require"], { filename: "tenure-0.5.0.cjs" });
  const bundle = (evaluate as (require: NodeJS.Require) => Bundle)(createRequire(import.meta.url));
  return {
    ...bundle,
    version: "0.5.0",
    createServices(options) {
      const { transport } = options;
      const start = transport.start.bind(transport);
      Object.assign(transport, {
        ask: transport.probe.bind(transport),
        start: (local: LocalPeer, handlers: PreviousHandlers) => start(local, { ...handlers, error: handlers.fault }),
      });
      const node = new bundle.TenureNode(options);
      const application = new bundle.NodeApplication(node);
      const locks = new bundle.NodeLocks(node, application);
      return { node, application, locks, requestLock: (request) => locks.ask(request).answer };
    },
  };
}
