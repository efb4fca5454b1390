/** Rejects text that must not be in a public repository: machine-specific paths, registry hosts and secrets. */
import { describe, expect, it } from "vitest";
import { type Finding, type Tree, at, filesOf, readTree, treeOf } from "./support/tree.ts";

const concat = (...parts: readonly string[]): string => parts.join("");

const BANNED: readonly { readonly description: string; readonly pattern: RegExp }[] = [
  {
    description: "a machine-specific path",
    pattern: /(?<![\w.*@})\]-])\/(?:work|root|workspace|Users|builds)\/[\w.]/gu,
  },
  { description: "a home directory", pattern: /(?<![\w.])\/home\/(?!node\b|nonroot\b)\w/gu },
  {
    description: "a package registry",
    pattern: /\bregistry\.(?:npmjs|yarnpkg)\b|\b(?:npm|pypi|goproxy)\.\w+\.\w+\//gu,
  },
  { description: "a locked download URL", pattern: /"resolved":/gu },
  { description: "a registry setting", pattern: /npm_config_registry|^\s*(?:@\S+:)?registry\s*=/gmu },
  { description: "an access token", pattern: /_authToken|\bgh[pousr]_\w{30}|\bnpm_\w{36}\b|\bAKIA[A-Z0-9]{16}\b/gu },
  { description: "a conflict marker", pattern: /^(?:<{7}|>{7}) /gmu },
];

/** This file is exempt, because it contains the patterns. */
const OWN = /^test\/tidy\/banned\.test\.ts$/u;

export function findBannedText(tree: Tree): readonly Finding[] {
  return filesOf(tree, /./u)
    .filter(([path]) => !OWN.test(path))
    .flatMap(([path, text]) =>
      BANNED.flatMap(({ description, pattern }) =>
        [...text.matchAll(pattern)].map(({ index, 0: match }) => `${at(path, text, index)}: ${description}: ${match}`),
      ),
    );
}

describe("banned text", () => {
  it("does not occur in the repository", () => {
    expect(findBannedText(readTree())).toEqual([]);
  });

  it.each([
    ["a machine-specific path", concat("see /wo", "rk/main/src")],
    ["a machine-specific path", concat('"/ro', 'ot/.config"')],
    ["a machine-specific path", concat("file:///Us", "ers/me/a.ts")],
    ["a home directory", concat("cd /ho", "me/me/project")],
    ["a package registry", concat("https://registry.", "npmjs.org/x")],
    ["a locked download URL", concat('"resol', 'ved": "https://example.org/a.tgz"')],
    ["a registry setting", concat("regis", "try=https://example.org/")],
    ["an access token", concat("//example.org/:_auth", "Token=1")],
    ["a conflict marker", `${"<".repeat(7)} HEAD`],
  ])("is detected: %s", (description, text) => {
    expect(findBannedText(treeOf({ "docs/a.md": text }))[0]).toContain(description);
  });

  it.each(["network/workers", "src/root/a.ts", concat("${dir}/wo", "rk/a"), "/var/lib/tenure", "/home/node/app"])(
    "is not reported in %s",
    (text) => {
      expect(findBannedText(treeOf({ "docs/a.md": text }))).toEqual([]);
    },
  );
});
