/** Two live groups and one fence in PostgreSQL. Only `tenure raise-tokens` changes which of them may write. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { LocalGroup } from "../support/local-group.ts";
import { startGroup, tokenOf } from "../support/process-test.ts";
import { waitFor } from "../support/timeout.ts";
import { runMain } from "./support/command.ts";
import { missingPostgres, Postgres } from "./support/postgres.ts";

const FENCE = readFileSync(join(import.meta.dirname, "..", "..", "sql", "fence.sql"), "utf8");

function raiseTokens(group: LocalGroup, name: string, token: string): ReturnType<typeof runMain> {
  const env = { ...group.environment(name), TENURE_HTTP_PORT: String(group.member(name).ports.api) };
  return runMain(["raise-tokens", token], env);
}

it("the store rejects the older group until the command, and the other group from then on", async (context) => {
  context.skip(missingPostgres() !== null, missingPostgres() ?? "");
  const postgres = await Postgres.start();
  onTestFinished(() => postgres.stop());
  await postgres.query(FENCE);
  const write = (token: number): Promise<string> => postgres.query(`SELECT tenure_fence('shop', '', ${token})`);

  const older = await startGroup({ size: 3 });
  const former = await older.untilFormed();
  const younger = await startGroup({ size: 1 });
  const foreignToken = await tokenOf(await younger.untilFormed());
  await write(foreignToken);

  // A change of leader does not help.
  await former.request("POST", "/resign");
  const formerToken = await tokenOf(await older.untilAgreed(former.name));
  const error = await write(formerToken).catch(String);
  const stored = /raise-tokens (?<pasted>\S+)/u.exec(error)?.groups?.["pasted"] ?? "";
  expect(stored).toBe(`${foreignToken}"`);

  expect(await raiseTokens(older, former.name, stored)).toMatchObject({ status: 0 });
  await waitFor(async () => write(await tokenOf(await older.untilFormed())));
  expect(older.members.map(({ running }) => running)).toEqual([true, true, true]);
  await expect(write(formerToken)).rejects.toThrow("is superseded");
  await expect(write(await tokenOf(await younger.holder()))).rejects.toThrow("is superseded");

  const stdout = expect.stringContaining("nothing was changed") as string;
  expect(await raiseTokens(older, former.name, stored)).toMatchObject({ status: 0, stdout });
});
