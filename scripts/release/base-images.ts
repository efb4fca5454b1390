/**
 * `npm run base-images`: fails unless each base image of the Dockerfile has the digest that its tag has now. With
 * `--write`, it updates the Dockerfile instead.
 */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathOf, toolSkipReason } from "../tools.ts";
import { ROOT } from "./names.ts";

export interface BaseImage {
  /** The Dockerfile's line that sets the image. */
  readonly line: string;
  readonly argument: string;
  /** The repository and the tag. */
  readonly name: string;
  readonly digest: string | null;
}

export function baseImagesIn(dockerfile: string): readonly BaseImage[] {
  return [...dockerfile.matchAll(/^ARG (\w+_IMAGE)=([^@\s]*)(?:@(sha256:[\da-f]{64})$)?.*/gmu)].map(
    ([line, argument = "", name = "", digest = null]) => ({ line, argument, name, digest }),
  );
}

function main(args: readonly string[]): number {
  const shouldWrite = args.includes("--write");
  const problem =
    args.length > Number(shouldWrite) ? "usage: npm run base-images [-- --write]" : toolSkipReason("crane");
  if (problem !== null) {
    console.error(problem);
    return 2;
  }
  const path = join(ROOT, "Dockerfile");
  const before = readFileSync(path, "utf8");
  let after = before;
  for (const { line, argument, name, digest } of baseImagesIn(before)) {
    const current = execFileSync(pathOf("crane"), ["digest", name], { encoding: "utf8" }).trim();
    if (current === digest) continue;
    console.log(`${name} ${digest === null ? "has no digest" : "has a newer build"}: ${current}`);
    after = after.replace(line, `ARG ${argument}=${name}@${current}`);
  }
  if (after === before) return 0;
  if (shouldWrite) writeFileSync(path, after);
  else console.error("Run `npm run base-images -- --write`, commit the Dockerfile, and make a release.");
  return shouldWrite ? 0 : 1;
}

if (import.meta.main) process.exitCode = main(process.argv.slice(2));
