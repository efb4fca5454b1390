/** Tests updates of the leader Service, including races between holders. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { connectToKubernetes } from "../../../../src/adapters/kubernetes/api.ts";
import { updateLeaderService } from "../../../../src/adapters/kubernetes/leader-service.ts";
import { type KubernetesServer, startKubernetesServer } from "../../../support/kubernetes-server.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../../support/temporary-directory.ts";

const PATH = "/api/v1/namespaces/test/services/app-leader";
const POD_NAME = "statefulset.kubernetes.io/pod-name";

describe("leader Service", () => {
  let directory: TemporaryDirectory;
  let server: KubernetesServer;

  const update = (pod: string, token: number | null): Promise<void> => {
    const api = connectToKubernetes({ root: directory.path });
    return updateLeaderService({ api: () => api, name: "app-leader", pod, token: () => token });
  };
  const put = (selector?: object, token?: string, resourceVersion = "7"): void => {
    const annotations = token === undefined ? undefined : { "tenure/token": token };
    const spec = { ports: [{ port: 80 }], selector };
    server.objects.set(PATH, { metadata: { name: "app-leader", uid: "u", resourceVersion, annotations }, spec });
  };
  const selector = (): unknown => {
    const spec = server.objects.get(PATH)?.["spec"] as { readonly selector?: unknown } | undefined;
    return spec?.selector;
  };
  const writes = (): readonly string[] => server.requests.filter((request) => !request.startsWith("GET"));

  beforeEach(async () => {
    directory = await createTemporaryDirectory();
    server = await startKubernetesServer(directory.path);
    for (const [name, value] of Object.entries(server.env)) vi.stubEnv(name, value);
    put();
  });
  afterEach(async () => {
    vi.unstubAllEnvs();
    await server.close();
    await directory.remove();
  });

  it("sets the holder's pod and token in one write", async () => {
    await update("app-0", 5);
    expect(server.objects.get(PATH)).toMatchObject({
      metadata: { annotations: { "tenure/token": "5" } },
      spec: { ports: [{ port: 80 }], selector: { [POD_NAME]: "app-0" } },
    });
    await update("app-0", 5);
    expect(writes()).toEqual([`PATCH ${PATH}`]);
  });

  it("is updated when each response takes 3.5 s", { timeout: 30_000 }, async () => {
    server.queueMs = 3_500;
    await update("app-0", 5);
    expect(selector()).toEqual({ [POD_NAME]: "app-0" });
  });

  it("selects a Deployment's pod by a label that the pod first adds to itself", async () => {
    const pod = "app-7d9c8b6f5-24568";
    const status = `/api/v1/namespaces/test/pods/${pod}/status`;
    server.objects.set(status, { metadata: { name: pod, labels: { app: "app" } } });
    put({ [POD_NAME]: "app-0" }, "4");
    await update(pod, 5);
    expect(writes()).toEqual([`PATCH ${status}`, `PATCH ${PATH}`]);
    expect(server.objects.get(status)).toMatchObject({ metadata: { labels: { app: "app", "tenure/member": pod } } });
    expect(selector()).toEqual({ "tenure/member": pod });
  });

  it("is not overwritten by a previous holder", async () => {
    await update("app-1", 6);
    await expect(update("app-0", 5)).rejects.toThrow("its annotation tenure/token is 6, above the holder's 5");
    expect(selector()).toEqual({ [POD_NAME]: "app-1" });
  });

  it("is not overwritten by a delayed write from a previous holder", async () => {
    server.intercept = ({ method }) => {
      // The next holder writes between the previous holder's read and write.
      if (method === "PATCH") put({ [POD_NAME]: "app-1" }, "6", "8");
      return false;
    };
    await expect(update("app-0", 5)).rejects.toMatchObject({ code: "kubernetes_conflict" });
    expect(selector()).toEqual({ [POD_NAME]: "app-1" });
  });

  it("selects no pod after the lock is lost, and keeps the token", async () => {
    await update("app-0", 5);
    await update("app-1", null);
    expect(selector()).toEqual({ [POD_NAME]: "app-0" });
    await update("app-0", null);
    expect(selector()).toEqual({ "tenure/member": "Nobody" });
    await expect(update("app-1", 4)).rejects.toMatchObject({ code: "leader_service_stale" });
    await update("app-0", 6);
    expect(selector()).toEqual({ [POD_NAME]: "app-0" });
  });

  it("is not modified if it has the application's own selector", async () => {
    put({ app: "app" });
    await expect(update("app-0", 5)).rejects.toThrow("it already has a selector: use a Service without one");
    expect(writes()).toEqual([]);
  });

  it("is repaired after an old manifest is reapplied", async () => {
    put({ app: "app", [POD_NAME]: "app-2" }, "5");
    await update("app-0", 5);
    expect(selector()).toEqual({ [POD_NAME]: "app-0" });
  });

  it("reports the server's message if it is missing or forbidden", async () => {
    server.objects.delete(PATH);
    await expect(update("app-0", 5)).rejects.toMatchObject({
      code: "leader_service_stale",
      message: `Service app-leader may not point to the leader: GET ${PATH}: 404, not found`,
    });
    server.intercept = (_, response) => {
      response.writeHead(403).end('{"kind":"Status","message":"app cannot get services"}');
      return true;
    };
    await expect(update("app-0", 5)).rejects.toThrow("403, app cannot get services");
  });
});
