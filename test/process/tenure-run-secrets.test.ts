/** Runs tenure-run --schedule with a real sidecar, while the test updates its Secret's volume as the kubelet does. */
import { spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { describe, expect, it } from "vitest";
import { startGroup } from "../support/process-test.ts";
import { MAIN } from "../support/sidecar.ts";
import type { Singleton } from "../support/singletons.ts";
import { HANG_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { NEEDS, startTenureRun, urlOf, waitForOutput } from "./support/tenure-run.ts";

/** The program waits for the database to have a password, and succeeds if that is its own. */
const PROGRAM = `echo "run $TENURE_DUE $TENURE_ATTEMPT $PASSWORD"
  until [ -s "$DATABASE" ]; do sleep 0.05; done; [ "$(cat "$DATABASE")" = "$PASSWORD" ]`;

function update(volume: string, ...keys: readonly string[]): void {
  mkdirSync(volume, { recursive: true });
  const folder = mkdtempSync(`${volume}/..`);
  for (const key of keys) writeFileSync(join(folder, key), "", { mode: 0 });
  symlinkSync(basename(folder), join(volume, "..data_tmp"));
  renameSync(join(volume, "..data_tmp"), join(volume, "..data"));
}

async function setUp() {
  const group = await startGroup({ size: 1, leaseDuration: "5s" });
  const sidecar = await group.holder();
  const secrets = join(group.directory, "secrets");
  const volume = join(secrets, "named", "shop");
  const database = join(group.directory, "database");
  update(volume, "password", "legacy");

  const start = (password: string): Singleton =>
    startTenureRun(urlOf(sidecar), ["--lock=report", "--schedule=0 0 29 2 *", "--", "sh", "-c", PROGRAM], {
      TENURE_SECRETS: secrets,
      DATABASE: database,
      PASSWORD: password,
    });
  const container = start("old");
  await waitFor(async () => expect((await sidecar.request("GET", "/jobs")).text).toContain('"report"'));

  const env = { TENURE_HTTP_PORT: String(sidecar.ports.api) };
  return {
    volume,
    container,
    start,
    setPassword: (password: string): void => writeFileSync(database, password),
    /** Requests a run with the job's single attempt, and returns the command's exit status. */
    run: (): Promise<number | null> =>
      new Promise((resolve) => {
        spawn(process.execPath, [MAIN, "jobs", "run", "report"], { env, stdio: "ignore" }).once("exit", resolve);
      }),
  };
}

const runsOf = ({ output }: Singleton): readonly string[] => output.match(/(?<=^run \d+ ).*/gmu) ?? [];

describe.skipIf(NEEDS !== "")(`a job whose Secret changes${NEEDS}`, { timeout: HANG_TIMEOUT_MS }, () => {
  it("finishes its run, and leaves the attempt after a failure to the restarted container", async () => {
    const { volume, container, start, setPassword, run } = await setUp();
    const first = run();
    await waitForOutput(container, "1 old\n");
    update(volume, "password", "legacy");
    setPassword("old");
    expect(await first).toBe(0);

    // The process is under ten minutes old, so only a failure makes it exit.
    setPassword("new");
    expect(await run()).toBe(1);
    const third = run();
    expect(await container.exited).toBe(0);
    const restarted = start("new");

    expect(await third).toBe(0);
    expect([runsOf(container), runsOf(restarted)]).toEqual([["1 old", "1 old"], ["1 new"]]);
  });

  it("keeps running after a failure while a key is missing, without which its container could not start", async () => {
    const { volume, container, setPassword, run } = await setUp();
    setPassword("other");
    expect(await run()).toBe(1);

    update(volume, "password");
    setPassword("old");
    expect(await Promise.race([run(), container.exited.then(() => "exited")])).toBe(0);
    await waitForOutput(container, 'without the Secret "shop"');
  });
});
