/** Refreshes staging's database from production's, whose group is younger, and ends the lockout that follows. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { missingPostgres } from "../process/support/postgres.ts";
import { CHART, ROOT } from "../support/chart/helm.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { expectWithin, waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, IMAGE, Namespace, TIMEOUT_FLAG } from "./support/kubernetes.ts";

const reason = faultSkipReason() ?? missingPostgres();
const PLUGIN = join(ROOT, "clients/kubectl/kubectl-tenure");
const REPAIR_MS = 30_000;
/** Long enough for several attempts of the writer. */
const LOCKOUT_MS = 3_000;

/** The cluster has no registry, so its pods run the PostgreSQL and the shell that the nodes share with this machine. */
const MOUNTS = { usr: "/usr", lib: "/lib", bin: "/bin" };
const PROGRAMS = {
  env: [
    { name: "PATH", value: [...globSync("/usr/lib/postgresql/*/bin").toSorted().slice(-1), "/bin"].join(":") },
    { name: "PGUSER", value: "postgres" },
  ],
  volumeMounts: Object.entries(MOUNTS).map(([name, mountPath]) => ({ name, mountPath, readOnly: true })),
};
const VOLUMES = Object.entries(MOUNTS).map(([name, path]) => ({ name, hostPath: { path } }));

const SERVER = `initdb --pgdata=/tmp/data --username=postgres --auth=trust --no-sync
echo 'host all all all trust' >>/tmp/data/pg_hba.conf
exec postgres -D /tmp/data -c listen_addresses='*' -c unix_socket_directories= -c fsync=off`;
const WRITER = `while sleep 0.5; do
  psql -Xq -o /dev/null -c "SELECT tenure_fence('shop', '', $TENURE_TOKEN);
    INSERT INTO work (environment, token) VALUES ('$ENVIRONMENT', $TENURE_TOKEN)"
done`;

/** A namespace with a PostgreSQL server, and a group whose leader writes rows to it through the fence. */
class Environment {
  readonly namespace: Namespace;
  readonly name: string;
  /** The address of the server. */
  host = "";

  constructor(namespace: Namespace, name: string) {
    this.namespace = namespace;
    this.name = name;
  }

  async install(replicas: number): Promise<void> {
    const { namespace } = this;
    const container = { name: "postgres", image: IMAGE, command: ["/bin/sh", "-ec", SERVER], ...PROGRAMS };
    const spec = { containers: [container], volumes: VOLUMES, terminationGracePeriodSeconds: 0 };
    await namespace.create({ apiVersion: "v1", kind: "Pod", metadata: { name: "postgres" }, spec });
    await namespace.kubectl("wait", "--for=condition=Ready", "pod/postgres", TIMEOUT_FLAG);
    this.host = await namespace.kubectl("get", "pod", "postgres", "-o=jsonpath={.status.podIP}");
    await waitFor(() => this.query("SELECT 1"), CLUSTER_TIMEOUT_MS, 1_000);
    await this.query(readFileSync(join(ROOT, "sql/fence.sql"), "utf8"));
    await this.query("CREATE TABLE work (id serial, environment text, token bigint)");

    const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
    const env = [...PROGRAMS.env, { name: "PGHOST", value: this.host }, { name: "ENVIRONMENT", value: this.name }];
    const command = ["/app/dist/tenure-run", "--", "/bin/sh", "-c", WRITER];
    const workload = { ...PROGRAMS, image: IMAGE, command, env, volumes: VOLUMES, minReadySeconds: 0 };
    const values = Object.entries({ image: { repository, tag }, replicas, workload });
    const flags = values.map(([key, value]) => `--set-json=${key}=${JSON.stringify(value)}`);
    await namespace.helm("install", "app", CHART, ...flags, "--wait", TIMEOUT_FLAG);
    await this.untilRows();
  }

  async query(sql: string): Promise<string> {
    const psql = ["psql", "-XAtq", "-vON_ERROR_STOP=1", `--host=${this.host}`, `--command=${sql}`];
    return (await this.namespace.kubectl("exec", "postgres", "--", ...psql)).trim();
  }

  /** The number of rows that this environment's own group has written. */
  async rows(): Promise<number> {
    return Number(await this.query(`SELECT count(*) FROM work WHERE environment = '${this.name}'`));
  }

  async untilRows(): Promise<void> {
    await waitFor(async () => expect(await this.rows()).toBeGreaterThan(0), CLUSTER_TIMEOUT_MS, 500);
  }

  /** Changes if a pod is replaced, or a container restarts. */
  containers(): Promise<string> {
    const ids = "-o=jsonpath={.items[*].status['containerStatuses','initContainerStatuses'][*].containerID}";
    return this.namespace.kubectl("get", "pods", "--selector=tenure/group", ids);
  }
}

describe.skipIf(reason !== null)(`a copied database${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();

  async function installed(name: string, replicas: number): Promise<Environment> {
    const environment = new Environment(await Namespace.create(`tenure-${name}`), name);
    defer(() => environment.namespace.remove());
    await environment.install(replicas);
    return environment;
  }

  it("locks an older group out, until the command in the fence's error is run", async () => {
    const staging = await installed("staging", 3);
    const production = await installed("production", 1);
    const { namespace } = staging;
    const containers = await staging.containers();
    expect(containers.split(" ")).toHaveLength(2 * 3);

    const refresh = `pg_dump --clean --host=${production.host} | psql -Xq -1 -vON_ERROR_STOP=1 --host=${staging.host}`;
    // The restore can deadlock with the writer, and is then rolled back.
    await waitFor(() => namespace.kubectl("exec", "postgres", "--", "/bin/sh", "-c", refresh), CLUSTER_TIMEOUT_MS);
    const stored = await staging.query("SELECT token FROM tenure_fence");
    expect(stored).toBe(await production.query("SELECT token FROM tenure_fence"));
    const logs = ["logs", "--selector=tenure/group", "--container=app"];
    await waitFor(async () => expect(await namespace.kubectl(...logs)).toContain(`"tenure raise-tokens ${stored}"`));
    await delay(LOCKOUT_MS);
    expect(await staging.rows()).toBe(0);

    const startMs = performance.now();
    expect(await namespace.run(PLUGIN, "raise-tokens", stored)).toContain(`now above ${stored}`);
    await staging.untilRows();
    const elapsedMs = performance.now() - startMs;
    console.log(`staging wrote again after ${Math.round(elapsedMs)} ms`);
    expectWithin("the end of the lockout", elapsedMs, REPAIR_MS);

    const tokens = (await staging.query("SELECT token FROM work ORDER BY id")).split("\n").map(Number);
    assertSafety(() => expect(tokens).toEqual(tokens.toSorted((a, b) => a - b)));
    await expect(staging.query(`SELECT tenure_fence('shop', '', ${stored})`)).rejects.toThrow("is superseded");
    await waitFor(async () => expect(await namespace.get("app-0", "/cluster")).toHaveProperty("members.length", 3));
    expect(await staging.containers()).toBe(containers);
    expect(await namespace.run(PLUGIN, "status")).not.toContain("was lost");
  });
});
