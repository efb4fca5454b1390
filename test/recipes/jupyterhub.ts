/** JupyterHub with PostgreSQL and a separate proxy. The work is the creation of users through the REST API. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { HANG_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { expectNoViolation } from "../support/violation.ts";
import {
  DATABASE_URL,
  execute,
  installPython,
  probe,
  PROGRAMS,
  type Recipe,
  startPostgres,
  startService,
  writeFile,
} from "./recipe.ts";

const HOME = join(PROGRAMS, "jupyterhub");
const SECRET = randomBytes(32).toString("hex");
const CONFIG = `
c.JupyterHub.db_url = "${DATABASE_URL}"
c.JupyterHub.hub_bind_url = "http://0.0.0.0:8081"
c.JupyterHub.hub_connect_url = "http://127.0.1.10:17400"
c.JupyterHub.cleanup_servers = False
c.ConfigurableHTTPProxy.should_start = False
c.ConfigurableHTTPProxy.api_url = "http://127.0.0.1:8001"
c.JupyterHub.authenticator_class = "null"
c.JupyterHub.services = [{"name": "test", "api_token": "${SECRET}"}]
c.JupyterHub.load_roles = [{"name": "test", "scopes": ["admin:users"], "services": ["test"]}]
`;
const HEALTH = { httpGet: { path: "/hub/health", port: 8081 }, timeoutSeconds: 5 };

export const jupyterHub: Recipe = {
  install() {
    installPython("jupyterhub", ["jupyterhub==6.3.0"]);
    execute(["npm", "install", "--no-audit", "--prefix", HOME, "configurable-http-proxy@5.4.0"]);
  },

  async prepare(directory) {
    const query = await startPostgres(directory);
    const env = { CONFIGPROXY_AUTH_TOKEN: SECRET, JPY_COOKIE_SECRET: SECRET };
    const proxy = join(HOME, "node_modules", ".bin", "configurable-http-proxy");
    startService([process.execPath, proxy, "--ip=127.0.0.1", "--api-ip=127.0.0.1", "--api-port=8001"], env);
    await waitFor(() => fetch("http://127.0.0.1:8001/"), HANG_TIMEOUT_MS);
    const acknowledged: string[] = [];
    return {
      args: [
        probe("startup", { ...HEALTH, periodSeconds: 5, failureThreshold: 60 }),
        probe("liveness", { ...HEALTH, periodSeconds: 5, terminationGracePeriodSeconds: 10 }),
        "--relay=17400:8081",
        "--relay-wait=2m",
        join(HOME, "bin", "jupyterhub"),
        `--config=${writeFile(directory, "jupyterhub_config.py", CONFIG)}`,
      ],
      env,
      isServer: true,
      async work(address) {
        const name = `user${randomBytes(8).toString("hex")}`;
        const headers = { authorization: `token ${SECRET}`, connection: "close" };
        const response = await fetch(`http://${address}:17400/hub/api/users/${name}`, { method: "POST", headers });
        assert.equal(response.status, 201, await response.text());
        acknowledged.push(name);
      },
      verify() {
        const stored = query("select name from users");
        const lost = acknowledged.filter((name) => !stored.includes(name));
        expectNoViolation(lost.map((name) => `the acknowledged user ${name} was lost`));
        return `all ${acknowledged.length} acknowledged users are in the database`;
      },
    };
  },
};
