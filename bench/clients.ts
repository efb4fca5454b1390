/** Measures each client library's overhead for checking a valid hold, and for running an empty step. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Driver } from "../test/clients/driver.ts";
import { FakeSidecar } from "../test/clients/fake-sidecar.ts";
import { LANGUAGES } from "../test/clients/languages.ts";
import { missingProgram } from "../test/support/example-worker.ts";
import { type Row, rowOf } from "./statistics.ts";

export async function measureClients(): Promise<readonly Row[]> {
  const rows: Row[] = [];
  const directory = mkdtempSync(join(tmpdir(), "tenure-bench-"));
  for (const { name, needs, command } of LANGUAGES) {
    if (missingProgram(needs) !== null || name === "python asyncio") continue;
    const sidecar = await FakeSidecar.start(() => {});
    const driver = new Driver(command(directory), sidecar.url);
    sidecar.play("holds", 7);
    driver.send("runs");
    await driver.next();
    driver.send("measures");
    const { looksNs = [], stepsNs = [] } = (await driver.next()) ?? {};
    driver.kill("SIGKILL");
    await sidecar.close();
    rows.push(rowOf(`${name}: check the hold`, looksNs, "ns", "1000 ns"));
    rows.push(rowOf(`${name}: empty step`, stepsNs, "ns", "1000 ns"));
  }
  rmSync(directory, { recursive: true });
  return rows;
}
