/**
 * Writes the fixtures of a release: `record-formats.ts PROGRAM PREFIX` creates PREFIX-disk, and PREFIX-released,
 * PREFIX-marks and PREFIX-running in both forms. scripts/release/record.ts runs this program.
 */
import { present } from "../../../src/base/assert.ts";
import { DATA, LEASE_DIRECTORY, LEASE_OBJECT } from "./fixture.ts";
import { Recording } from "./recording.ts";

const program = present(process.argv[2], "the program must be given");
const prefix = present(process.argv[3], "the prefix of the fixtures must be given");

async function record(
  lease: typeof LEASE_DIRECTORY | typeof LEASE_OBJECT,
  size: number,
  finish: (recording: Recording) => Promise<void>,
): Promise<void> {
  const recording = await Recording.create(lease, { size, main: () => program, env: { TENURE_SIGTERM: "handover" } });
  try {
    await recording.group.form();
    await recording.runJob("report", "succeeded");
    await recording.runJob("import", "failed", { attemptsLeft: 0 });
    await recording.runScheduledJob("cleanup");
    await recording.pauseJob("cleanup");
    await finish(recording);
  } finally {
    await recording.stop();
  }
}

/** The group has had three tenures when it crashes. */
await record(LEASE_DIRECTORY, 3, async (recording) => {
  let holder = await recording.group.holder();
  for (let round = 0; round < 2; round += 1) {
    await holder.request("POST", "/resign");
    holder = await recording.group.untilAgreed(holder.name);
  }
  await recording.observeToken();
  await recording.group.untilFormed();
  await recording.save(`${prefix}-disk`, DATA);
});

for (const [lease, suffix] of [
  [LEASE_DIRECTORY, "file"],
  [LEASE_OBJECT, "object"],
] as const) {
  await record(lease, 1, async (recording) => {
    await recording.observeToken();
    const member = recording.group.member("app-0");
    member.kill("SIGTERM");
    await member.exited;
    await recording.save(`${prefix}-released-${suffix}`, lease);
  });
  await record(lease, 1, async (recording) => {
    await recording.observeToken();
    await recording.save(`${prefix}-marks-${suffix}`, lease);
  });
  await record(lease, 1, async (recording) => {
    await recording.observeToken();
    await recording.startJob("mailing");
    await recording.save(`${prefix}-running-${suffix}`, lease);
  });
}
