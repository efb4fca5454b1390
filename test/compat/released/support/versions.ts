/** Lists the fixture directories of the released versions, oldest first. */
import { readdirSync } from "node:fs";
import { dirname } from "node:path";

export const RELEASED = dirname(import.meta.dirname);

export const VERSIONS = readdirSync(RELEASED)
  .filter((name) => /^\d/u.test(name))
  .toSorted((a, b) => a.localeCompare(b, "en", { numeric: true }));
