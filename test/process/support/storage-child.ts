/**
 * Uses a data directory, for tests that kill this process or make its system calls fail.
 *
 *     node storage-child.ts <directory> <appends>
 *
 * Prints one line of JSON for each step: {"done":"load"}, {"done":"append 7"}, or {"failed":"append 7","code":…}. After
 * a failure it appends once more, to show that the failure is permanent. With 0 appends it runs until stdin closes.
 */
import { systemCodeOf } from "../../../src/base/errors.ts";
import { openDiskStorage } from "../../../src/adapters/storage/disk-storage.ts";
import { BOOTSTRAPPED, hardState, noop } from "../../support/storage-sequences.ts";
import { applyCall } from "../../support/storage-model.ts";

const [, , directory = "", appends = "0"] = process.argv;

async function report(step: string, work: () => Promise<unknown>): Promise<boolean> {
  try {
    await work();
    process.stdout.write(`${JSON.stringify({ done: step })}\n`);
    return true;
  } catch (error) {
    process.stdout.write(`${JSON.stringify({ failed: step, code: systemCodeOf(error), message: String(error) })}\n`);
    return false;
  }
}

async function main(): Promise<void> {
  const storage = await openDiskStorage({
    directory,
    observer: { synced: () => undefined, tornWriteTruncated: () => undefined },
  });
  const load = async (): Promise<void> => {
    const state = await storage.load();
    if (state.identity === null) for (const call of BOOTSTRAPPED) await applyCall(storage, call);
  };
  if (!(await report("load", load))) return;
  for (let index = 1; index <= Number(appends); index += 1) {
    const append = async (): Promise<void> => storage.append({ hardState: hardState(1), entries: [noop(index, 1)] });
    if (await report(`append ${index}`, append)) continue;
    await report(`append ${index} again`, append);
    return;
  }
  if (Number(appends) === 0) process.stdin.resume();
}

await main();
