/** The Dagster daemon with PostgreSQL and a separate code server. The work is a sensor that advances its cursor. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { HANG_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import {
  DATABASE_URL,
  installPython,
  probe,
  PROGRAMS,
  type Recipe,
  startPostgres,
  startService,
  writeFile,
} from "./recipe.ts";

const BIN = join(PROGRAMS, "dagster", "bin");
const DAEMON = join(BIN, "dagster-daemon");
const INSTANCE = { telemetry: { enabled: false }, storage: { postgres: { postgres_url: DATABASE_URL } } };
const WORKSPACE = { load_from: [{ grpc_server: { host: "127.0.0.1", port: 4000, location_name: "code" } }] };
const DEFINITIONS = `
import os
import dagster as dg

@dg.sensor(minimum_interval_seconds=1, default_status=dg.DefaultSensorStatus.RUNNING)
def counter(context):
    cursor = int(context.cursor or 0)
    with open(os.environ["JOURNAL"], "a") as journal:
        print(cursor, file=journal)
    context.update_cursor(str(cursor + 1))
    return dg.SkipReason("counted")

defs = dg.Definitions(sensors=[counter])
`;
/** The transfer, the hang and the crash can each interrupt one evaluation. */
const MAX_REPEATED = 3;

export const dagster: Recipe = {
  install() {
    // Dagster does not support Python 3.15, and each release of dagster-postgres requires one version of dagster.
    const version = readFileSync(join(import.meta.dirname, ".python-version"), "utf8").trim();
    installPython("dagster", ["dagster==1.13.27", "dagster-postgres==0.29.27"], `python${version}`);
  },

  async prepare(directory) {
    await startPostgres(directory);
    const journal = writeFile(directory, "journal", "");
    writeFile(directory, "dagster.yaml", JSON.stringify(INSTANCE));
    const env = { DAGSTER_HOME: directory, DAGSTER_DISABLE_TELEMETRY: "1", DAGSTER_DAEMON_HEARTBEAT_TOLERANCE: "60" };
    const code = ["api", "grpc", "--host=127.0.0.1", "--port=4000", "-f", writeFile(directory, "defs.py", DEFINITIONS)];
    const server = startService([join(BIN, "dagster"), ...code], { ...env, JOURNAL: journal });
    await waitFor(() => assert.match(server.output, /Started Dagster code server/u), HANG_TIMEOUT_MS);
    const cursors = (): readonly string[] => readFileSync(journal, "utf8").split("\n").slice(0, -1);
    return {
      args: [
        probe("liveness", {
          exec: { command: [DAEMON, "liveness-check"] },
          periodSeconds: 30,
          timeoutSeconds: 30,
          terminationGracePeriodSeconds: 10,
        }),
        DAEMON,
        "run",
        `--workspace=${writeFile(directory, "workspace.yaml", JSON.stringify(WORKSPACE))}`,
      ],
      env,
      async work() {
        // The first new entry may be an evaluation that the previous daemon had requested.
        const count = cursors().length + 2;
        await waitFor(() => assert.ok(cursors().length >= count, "the sensor is not evaluated"), HANG_TIMEOUT_MS);
      },
      verify() {
        const [all, distinct] = [cursors(), [...new Set(cursors())]];
        assert.deepEqual(distinct.map(Number), [...distinct.keys()]);
        assert.ok(all.length - distinct.length <= MAX_REPEATED, `evaluations were repeated: ${all.join(" ")}`);
        return `${distinct.length} evaluations without a gap, of which ${all.length - distinct.length} were repeated`;
      },
    };
  },
};
