/**
 * Preloaded into a sidecar to slow down its disk at run time, which strace cannot do. While the file named by the
 * SLOW_SYNCS variable exists, each append to the WAL takes as many milliseconds longer as the file states.
 */
import { existsSync, readFileSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";

/** The environment variables that preload this module into a sidecar. */
export function slowSyncsEnv(file: string): Record<string, string> {
  return { NODE_OPTIONS: `--import=${import.meta.url}`, SLOW_SYNCS: file };
}

const file = process.env["SLOW_SYNCS"];

if (file !== undefined) {
  // Node.js does not export the class.
  const handle = await open(import.meta.filename);
  const prototype = Object.getPrototypeOf(handle) as FileHandle;
  await handle.close();
  const datasync = Reflect.get(prototype, "datasync");
  prototype.datasync = async function slowDatasync(this: FileHandle): Promise<void> {
    if (existsSync(file)) await delay(Number(readFileSync(file, "utf8")));
    await datasync.call(this);
  };
}
