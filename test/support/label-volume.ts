/** Writes the label tenure/eligible into a directory in the way that the kubelet updates a projected volume. */
import { existsSync, mkdirSync, mkdtempSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export function writeEligibleLabel(directory: string, value: string): void {
  mkdirSync(directory, { recursive: true });
  const version = mkdtempSync(join(directory, "..version-"));
  writeFileSync(join(version, "eligible"), value);
  symlinkSync(version, join(directory, "..data_tmp"));
  renameSync(join(directory, "..data_tmp"), join(directory, "..data"));
  if (!existsSync(join(directory, "eligible"))) symlinkSync("..data/eligible", join(directory, "eligible"));
}
