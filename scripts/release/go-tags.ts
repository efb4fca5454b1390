/**
 * Tags the Go modules of this version for `go get`. Run it in a clone:
 * `node scripts/release/go-tags.ts github.com/OWNER/tenure`
 *
 * Go requires a module's path to match its repository, so the tags point to a separate commit that rewrites the module
 * paths. Publish the tags with `git push`.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { asPublished } from "./published-page.ts";

const NAME = "example.com/tenure";
const MODULES = ["clients/go", "clients/go/controller", "clients/go/gocron"];

function git(directory: string, ...args: readonly string[]): string {
  return execFileSync("git", args, { cwd: directory, encoding: "utf8" }).trim();
}

/** Creates the commit and the tags, and returns the tag names. */
export function tagModules(clone: string, name: string): readonly string[] {
  const { version } = JSON.parse(readFileSync(join(clone, "package.json"), "utf8")) as { readonly version: string };
  const tags = MODULES.map((module) => `${module}/v${version}`);
  const copy = mkdtempSync(join(tmpdir(), "tenure-go-"));
  git(clone, "worktree", "add", "--quiet", "--detach", copy);
  try {
    const files = ["*.go", "*.mod", "clients/go/*.md"];
    for (const path of git(copy, "grep", "--name-only", "--fixed-strings", NAME, "--", ...files).split("\n")) {
      writeFileSync(join(copy, path), asPublished(readFileSync(join(copy, path), "utf8")).replaceAll(NAME, name));
    }
    // Reuse the author of the release commit, because a CI machine has no Git identity.
    const [author = "", email = ""] = git(copy, "log", "-1", "--format=%an%n%ae").split("\n");
    const identity = ["-c", `user.name=${author}`, "-c", `user.email=${email}`];
    git(copy, ...identity, "commit", "--quiet", "--all", "--message", `release: set the Go module paths to ${name}`);
    for (const tag of tags) git(copy, "tag", tag);
  } finally {
    git(clone, "worktree", "remove", "--force", copy);
    rmSync(copy, { recursive: true, force: true });
  }
  return tags;
}

if (import.meta.main) {
  const name = process.argv[2];
  if (name === undefined) {
    console.error("missing argument: expected the repository, such as github.com/OWNER/tenure");
    process.exitCode = 1;
  } else for (const tag of tagModules(process.cwd(), name)) console.log(tag);
}
