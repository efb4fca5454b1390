/** Writes a pod's labels into a directory in the way that the kubelet updates a projected volume. */
import { existsSync, mkdirSync, mkdtempSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Without `promoted`, the volume lacks the file for that label. */
export function writeEligibleLabel(directory: string, eligible: string, promoted?: string): void {
  const files = Object.entries({ eligible, ...(promoted !== undefined && { promoted }) });
  mkdirSync(directory, { recursive: true });
  const version = mkdtempSync(join(directory, "..version-"));
  for (const [name, value] of files) writeFileSync(join(version, name), value);

  symlinkSync(version, join(directory, "..data_tmp"));
  renameSync(join(directory, "..data_tmp"), join(directory, "..data"));
  for (const [name] of files)
    if (!existsSync(join(directory, name))) symlinkSync(`..data/${name}`, join(directory, name));
}
