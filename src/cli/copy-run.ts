/**
 * `copy-run DIRECTORY` copies the tenure-run binary from the sidecar's image to a volume, so that the application's
 * container can use it regardless of its own image.
 */
import { chmod, copyFile, mkdir, rename } from "node:fs/promises";
import { dirname, join } from "node:path";

/** @param programs the directory that contains the bundle and tenure-run */
export async function copyRun(directory: string, programs = dirname(process.argv[1] ?? "")): Promise<void> {
  const target = join(directory, "tenure-run");
  await mkdir(directory, { recursive: true });
  // Copy and then rename, because a running executable cannot be overwritten but can be replaced.
  await copyFile(join(programs, "tenure-run"), `${target}.new`);
  await chmod(`${target}.new`, 0o755);
  await rename(`${target}.new`, target);
}
