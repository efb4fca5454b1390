/** The annotations that keep an object through an uninstall or pruning, from the chart's README. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { CHART } from "./helm.ts";

const [block = ""] = /^helm\.sh\/resource-policy: [^`]+/mu.exec(readFileSync(join(CHART, "README.md"), "utf8")) ?? [];

export const KEPT = parse(block) as Readonly<Record<string, string>>;
