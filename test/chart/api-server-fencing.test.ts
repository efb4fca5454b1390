/** Runs the Kubernetes recipe of docs/guides/fencing-recipes.md against a real kube-apiserver. */
import { randomUUID } from "node:crypto";
import { beforeAll, describe } from "vitest";
import { claim, type Send, write } from "../../examples/store/kubernetes-store.ts";
import { toolSkipReason } from "../../scripts/tools.ts";
import { conditionalWriteContract, fencingContract, type Recipe } from "../support/fencing-contract.ts";
import { ApiServer } from "./support/api-server.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const noApiServer = toolSkipReason("etcd", "kube-apiserver");

describe.skipIf(noApiServer !== null)(`the Kubernetes recipe${noApiServer === null ? "" : ` (${noApiServer})`}`, () => {
  const CONFIG_MAPS = "/api/v1/namespaces/store/configmaps";
  const defer = cleanUpAfterAll();
  let server: ApiServer;

  beforeAll(async () => {
    server = await ApiServer.start();
    defer(() => server.stop());
    await server.request("POST", "/api/v1/namespaces", { metadata: { name: "store" } });
  });

  async function create(beforePut?: () => Promise<void>): Promise<Recipe> {
    const send: Send = async (method, path, body) => {
      if (method === "PUT") await beforePut?.();
      return server.request(method, path, body);
    };
    const name = randomUUID();
    await send("POST", CONFIG_MAPS, { metadata: { name } });
    const path = `${CONFIG_MAPS}/${name}`;
    return {
      claim: async (token) => {
        const data = await claim(send, path, token);
        return data === null ? null : (data["value"] ?? "");
      },
      write: (token, value) => write(send, path, token, { value }),
      read: async () => (JSON.parse((await send("GET", path)).body) as { data?: { value: string } }).data?.value ?? "",
    };
  }

  fencingContract(create);
  conditionalWriteContract(create);
});
