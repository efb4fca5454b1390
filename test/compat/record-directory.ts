/** Writes the data directory of a release to the path in its argument. scripts/release/record.ts runs this program. */
import { cp } from "node:fs/promises";
import { present } from "../../src/base/assert.ts";
import { LocalGroup } from "../support/local-group.ts";

/** Runs a group through three tenures, and copies the data directory of one member. */
async function recordDataDirectory(into: string): Promise<void> {
  const group = await LocalGroup.start({ size: 3 });
  try {
    let holder = await group.untilFormed();
    for (let round = 0; round < 2; round += 1) {
      await holder.request("POST", "/resign");
      holder = await group.untilAgreed(holder.name);
    }
    await Promise.all(group.members.map((member) => member.crash()));
    await cp(group.dataDir("app-0"), into, { recursive: true });
  } finally {
    await group.stop();
  }
}

await recordDataDirectory(present(process.argv[2], "the target directory must be given"));
