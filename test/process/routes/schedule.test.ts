/**
 * Runs examples/work/crontab under supercronic in two pods, on a simulated calendar: the line is triggered every
 * second, and `date` reports the next of a list of times.
 */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, type TestContext } from "vitest";
import { toolSkipReason } from "../../../scripts/tools.ts";
import { LocalGroup } from "../../support/local-group.ts";
import type { Sidecar } from "../../support/sidecar.ts";
import { Singleton } from "../../support/singletons.ts";
import { HANG_TIMEOUT_MS, waitFor } from "../../support/timeout.ts";
import { assertSafety } from "../../support/violation.ts";
import { NEEDS, urlOf } from "../support/tenure-run.ts";
import { cronCommand, customized, PATH, valuesOf } from "./examples.ts";

const missing = toolSkipReason("supercronic");
const REASON = missing === null ? NEEDS : ` (${missing})`;

/** The shell of the crontab, which takes the next time from its pod's list. */
const TICK = `#!/bin/sh
cd "$(dirname "$0")" && read -r NOW <"times-$POD" || exit 0
export NOW
sh "$@"
sed -i 1d "times-$POD"
`;
const DATE = `#!/bin/sh\nexec /bin/date --date="$NOW" "$@"\n`;

interface Calendar {
  /** When each pod's cron runs the line. */
  readonly times: readonly string[];
  /** A shell command. */
  readonly job?: string;
  readonly replacements?: Readonly<Record<string, string>>;
}

function everyHalfHour(from: string, hours: number): readonly string[] {
  return Array.from({ length: 2 * hours }, (_, index) => new Date(Date.parse(from) + index * 1_800_000).toISOString());
}

describe.skipIf(REASON !== "").concurrent(`the crontab${REASON}`, () => {
  let group: LocalGroup;
  beforeAll(async () => {
    group = await LocalGroup.start({ size: 2, leaseDuration: valuesOf("schedule").lease.duration });
  });
  afterAll(() => group.stop());

  /** Returns functions that read the local start time of each run, and count the pods that have times left. */
  function start(context: TestContext, { times, job = "true", replacements = {} }: Calendar) {
    const directory = mkdtempSync(join(group.directory, "job-"));
    const write = (file: string, text: string): string => {
      writeFileSync(join(directory, file), text, { mode: 0o755 });
      return join(directory, file);
    };
    const linesOf = (file: string): readonly string[] =>
      existsSync(join(directory, file)) ? readFileSync(join(directory, file), "utf8").split("\n").slice(0, -1) : [];
    mkdirSync(join(directory, "bin"));
    write("bin/date", DATE);
    const crontab = customized("work/crontab", {
      "*/5 * * * *": "* * * * * * *",
      "--lock report": `--lock ${basename(directory)}`,
      "/app/report.sh": write("job", `#!/bin/sh\ndate '+%F %R %Z' >>runs\n${job}\n`),
      ...replacements,
    });
    const path = write("crontab", `SHELL=${write("tick", TICK)}\n${crontab}`);
    for (const member of group.members) {
      write(`times-${member.name}`, times.map((time) => `${time}\n`).join(""));
      const env = { POD: member.name, PATH: `${join(directory, "bin")}:${PATH}` };
      const cron = new Singleton(cronCommand(path), urlOf(member), env);
      context.onTestFinished(() => cron.stop());
      context.onTestFailed(() => console.error(cron.output));
    }
    const untilLeft = (count: number): Promise<void> =>
      waitFor(() => {
        expect(group.names.filter((name) => linesOf(`times-${name}`).length > 0)).toHaveLength(count);
      }, HANG_TIMEOUT_MS);
    return { runs: () => linesOf("runs"), untilLeft, write };
  }

  async function runsOf(context: TestContext, calendar: Calendar): Promise<readonly string[]> {
    const { runs, untilLeft } = start(context, calendar);
    await untilLeft(0);
    return runs();
  }

  it.for([
    { zone: "America/New_York", from: "2026-03-08T00:00-05:00", run: "2026-03-08 03:00 EDT" },
    { zone: "America/New_York", from: "2026-11-01T00:00-04:00", run: "2026-11-01 02:00 EST" },
    { zone: "Europe/Berlin", from: "2026-03-29T00:00+01:00", run: "2026-03-29 03:00 CEST" },
    // Here, 02:00 occurs twice.
    { zone: "Europe/Berlin", from: "2026-10-25T00:00+02:00", run: "2026-10-25 02:00 CEST" },
  ])("runs once when the clocks change in $zone: $run", async ({ zone, from, run }, context) => {
    const runs = await runsOf(context, { times: everyHalfHour(from, 6), replacements: { "America/New_York": zone } });
    assertSafety(() => expect(runs.slice(1)).toEqual([]));
    expect(runs).toEqual([run]);
  });

  it("first runs in the night after a deployment at noon, and then every night", async (context) => {
    const times = ["01 12:00", "01 23:55", "02 01:55", "02 02:00", "02 02:05", "02 12:00", "03 02:00"];
    const runs = await runsOf(context, { times: times.map((time) => `2026-07-${time} EDT`) });
    expect(runs).toEqual(["2026-07-02 02:00 EDT", "2026-07-03 02:00 EDT"]);
  });

  it("retries a failed run at the next attempt, and stops after a success", async (context) => {
    const times = ["02:00", "02:05", "02:05"].map((time) => `2026-07-01 ${time} EDT`);
    const runs = await runsOf(context, { times, job: '[ "$(date +%R)" != 02:00 ]' });
    expect(runs[0]).toBe(times[0]);
    expect(runs.filter((run) => run !== times[0])).toEqual([times[1]]);
  });

  const nights = ["2026-07-01 02:00 EDT", "2026-07-01 02:05 EDT", "2026-07-02 02:00 EDT"];
  const hangsOnce = "[ -e hung ] && exit; touch hung; until [ -e released ]; do sleep 0.2; done";

  it("stops a run that hangs, and runs again in the next night", async (context) => {
    const replacements = { "--max-hold 30m": "--max-hold 2s" };
    expect(await runsOf(context, { times: nights, job: hangsOnce, replacements })).toEqual([nights[0], nights[2]]);
  });

  it("is reported as stuck if a run without a limit hangs into the next night", async (context) => {
    const { runs, untilLeft, write } = start(context, { times: nights, job: hangsOnce });
    context.onTestFinished(() => void write("released", ""));
    await untilLeft(1);
    const stuckIn = (member: Sidecar): Promise<number | null> => member.metric("tenure_jobs_stuck");
    expect(await Promise.all(group.members.map(stuckIn))).toContain(1);
    expect(runs()).toEqual([nights[0]]);
  });
});
