/** Runs kubeconform with the schemas that scripts/schemas.ts generates. A kind without a schema is an error. */
import { spawnSync } from "node:child_process";
import { SCHEMA_LOCATIONS } from "../../../scripts/schemas.ts";
import { pathOf } from "../../../scripts/tools.ts";

/** Returns status 0 if every object matches its schema. Standard output has a summary. */
export function conform(version: string, text: string): { readonly status: number | null; readonly stdout: string } {
  const locations = SCHEMA_LOCATIONS.flatMap((location) => ["-schema-location", location]);
  const args = ["-strict", "-summary", "-kubernetes-version", version, ...locations, "-"];
  return spawnSync(pathOf("kubeconform"), args, { input: text, encoding: "utf8" });
}
