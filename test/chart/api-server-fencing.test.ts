/** Runs the fencing recipes of docs/guides/fencing-tokens.md against a real kube-apiserver and a real redis-server. */
import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { type Send, write } from "../../examples/store/kubernetes-store.ts";
import { toolSkipReason } from "../../scripts/tools.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { ApiServer } from "./support/api-server.ts";
import { at, ROOT } from "./support/helm.ts";

/** This token and the next three are equal when rounded to 14 digits. */
const TOKEN = 251_301_442_093_051;

interface Store {
  write(token: number, value: string): Promise<boolean>;
  read(): Promise<unknown>;
}

function fencingContract(createStore: (name: string) => Promise<Store>): void {
  it("accepts an equal token, and distinguishes consecutive 15-digit tokens", async () => {
    const store = await createStore("sequential");
    for (let token = TOKEN; token < TOKEN + 10; token++) {
      expect(await store.write(token, "first")).toBe(true);
      expect(await store.write(token, "second")).toBe(true);
      expect(await store.write(token - 1, "stale")).toBe(false);
      expect(await store.read()).toBe("second");
    }
  });

  it("keeps the value of the highest token among concurrent writers", async () => {
    const store = await createStore("concurrent");
    const offsets = [3, 7, 0, 5, 7, 1, 6, 2, 4];
    const results = await Promise.all(offsets.map((offset) => store.write(TOKEN + offset, `writer ${offset}`)));
    expect(results.filter((_, index) => offsets[index] === 7)).toEqual([true, true]);
    expect(await store.read()).toBe("writer 7");
  });
}

const noApiServer = toolSkipReason("etcd", "kube-apiserver");

describe.skipIf(noApiServer !== null)(`the Kubernetes recipe${noApiServer === null ? "" : ` (${noApiServer})`}`, () => {
  const CONFIG_MAPS = "/api/v1/namespaces/store/configmaps";
  let server: ApiServer;
  const send: Send = (method, path, body) => server.request(method, path, body);

  beforeAll(async () => {
    server = await ApiServer.start();
    await send("POST", "/api/v1/namespaces", { metadata: { name: "store" } });
  }, 180_000);

  afterAll(() => server.stop());

  async function createStore(name: string): Promise<Store> {
    await send("POST", CONFIG_MAPS, { metadata: { name } });
    const path = `${CONFIG_MAPS}/${name}`;
    return {
      write: (token, value) => write(send, path, token, { value }),
      read: async () => at(JSON.parse((await send("GET", path)).body), "data", "value"),
    };
  }

  fencingContract(createStore);

  it("rejects a writer that is overtaken between its read and its update", async () => {
    const store = await createStore("overtaken");
    const paused: Send = async (method, path, body) => {
      if (method === "PUT") await store.write(TOKEN + 1, "new");
      return send(method, path, body);
    };
    expect(await write(paused, `${CONFIG_MAPS}/overtaken`, TOKEN, { value: "stale" })).toBe(false);
    expect(await store.read()).toBe("new");
  });
});

const hasRedis = spawnSync("redis-server", ["--version"]).status === 0;

describe.skipIf(!hasRedis)("the Redis recipe (needs redis-server)", () => {
  const SCRIPT = join(ROOT, "examples", "store", "fence.lua");
  let socket = "";
  const redis = async (...args: readonly string[]): Promise<string> =>
    (await promisify(execFile)("redis-cli", ["-s", socket, ...args])).stdout.trim();

  beforeAll(async () => {
    const directory = await createTemporaryDirectory();
    socket = join(directory.path, "redis.sock");
    const args = ["--port", "0", "--unixsocket", socket, "--save", "", "--dir", directory.path];
    const server = spawn("redis-server", args, { stdio: "ignore" });
    const exited = once(server, "exit");
    await vi.waitFor(() => redis("PING"), 30_000);
    return async () => {
      server.kill("SIGKILL");
      await exited;
      await directory.remove();
    };
  });

  fencingContract(async (key) => ({
    write: async (token, value) => (await redis("--eval", SCRIPT, key, ",", String(token), value)) === "1",
    read: () => redis("HGET", key, "value"),
  }));

  it.each(["2.5130144209305e+14", "nan", ""])("rejects the malformed token %j", async (token) => {
    expect(await redis("--eval", SCRIPT, "malformed", ",", token, "value")).toContain("must be a decimal integer");
  });
});
