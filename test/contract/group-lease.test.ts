/** Runs the group lease contract against each store. */
import { rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { vi } from "vitest";
import { FileGroupLease } from "../../src/adapters/group-lease-store/file.ts";
import { openKubernetesGroupLease } from "../../src/adapters/group-lease-store/kubernetes.ts";
import { KUBERNETES_HEDGE_DELAY_MS } from "../../src/adapters/kubernetes/hedged-request.ts";
import { startKubernetesServer } from "../support/kubernetes-server.ts";
import { suspendTimers } from "../support/suspend-timers.ts";
import { UNREACHABLE, MemoryGroupLease, IMMEDIATE } from "../simulation/engine/ports/memory-group-lease.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { groupLeaseContract } from "./group-lease.contract.ts";

groupLeaseContract("in memory", async () => {
  const lease = new MemoryGroupLease();
  let network = IMMEDIATE;
  return {
    open: async () => lease.connect(() => network),
    delete: async () => lease.delete(),
    empty: async () => void lease.put(null),
    setUnavailable: async (isAway) => void (network = isAway ? UNREACHABLE : IMMEDIATE),
    close: async () => undefined,
  };
});

groupLeaseContract("in a directory", async () => {
  const directory = await createTemporaryDirectory();
  const folder = join(directory.path, "tenure");
  const path = join(folder, "group");
  return {
    open: async () => new FileGroupLease(path),
    delete: () => rm(path, { recursive: true }),
    empty: () => writeFile(join(path, "1.json"), ""),
    setUnavailable: async (isAway) => {
      const elsewhere = `${folder}-elsewhere`;
      if (isAway) {
        await rename(folder, elsewhere);
        await writeFile(folder, "");
      } else {
        await rm(folder);
        await rename(elsewhere, folder);
      }
    },
    close: () => directory.remove(),
  };
});

groupLeaseContract("at the Kubernetes API server", async () => {
  // A hedged write can conflict with its own first attempt.
  suspendTimers(KUBERNETES_HEDGE_DELAY_MS);
  const directory = await createTemporaryDirectory();
  const server = await startKubernetesServer(directory.path);
  for (const [name, value] of Object.entries(server.env)) vi.stubEnv(name, value);
  const path = "/apis/coordination.k8s.io/v1/namespaces/test/leases/app";
  return {
    open: () => openKubernetesGroupLease({ name: "app", group: "app", root: directory.path }),
    delete: async () => void server.objects.delete(path),
    empty: async () => {
      const uid = server.objects.get(path)?.metadata["uid"];
      server.objects.set(path, { metadata: { name: "app", uid, resourceVersion: "emptied" }, spec: {} });
    },
    setUnavailable: async (isAway) => {
      server.intercept = (_, response) => {
        if (isAway) response.writeHead(503).end();
        return isAway;
      };
    },
    close: async () => {
      vi.unstubAllEnvs();
      await server.close();
      await directory.remove();
    },
  };
});
