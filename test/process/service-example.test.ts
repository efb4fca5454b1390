/** Runs the scripts of examples/service on PostgreSQL, from the folder that its page's commands create. */
import { execFile } from "node:child_process";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { ROOT } from "../support/chart/helm.ts";
import { recipe } from "../support/chart/recipes.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { missingPostgres, Postgres } from "./support/postgres.ts";

const run = promisify(execFile);
const NIGHT = 1_767_234_600;
const DAY_SECONDS = 86_400;

it("the example's report bills each customer once for a night, and never with a superseded token", async (context) => {
  const missing = missingPostgres();
  context.skip(missing !== null, missing ?? "");
  const [directory, postgres] = await Promise.all([createTemporaryDirectory(), Postgres.start()]);
  onTestFinished(async () => void (await Promise.all([directory.remove(), postgres.stop()])));

  const clone = join(directory.path, "tenure");
  for (const path of ["examples/service", "sql"]) cpSync(join(ROOT, path), join(clone, path), { recursive: true });
  const copies = recipe("copy", "docs/install/example-chart.md").match(/^cp .*/gmu) ?? [];
  await run("sh", ["-ec", copies.join("\n")], { cwd: clone });

  const app = join(directory.path, "shop", "app");
  const env = { ...Postgres.env, DATABASE_URL: postgres.url, FENCE_SCOPE: "production" };
  const report = (token: number, due: number): Promise<unknown> =>
    run(join(app, "report"), { env: { ...env, TENURE_TOKEN: `${token}`, TENURE_DUE: `${due}` } });

  await run(join(app, "migrate"), { env });
  await postgres.query("INSERT INTO customers VALUES (1), (2)");
  await report(262_415_737_853_846, NIGHT);
  await run(join(app, "migrate"), { env });
  await report(262_415_737_853_847, NIGHT);
  await expect(report(262_415_737_853_846, NIGHT + DAY_SECONDS)).rejects.toMatchObject({ code: 3 });

  const invoices = await postgres.query("SELECT customer, extract(epoch FROM due)::bigint FROM invoices ORDER BY 1");
  expect(invoices).toBe(`1|${NIGHT}\n2|${NIGHT}`);
});
