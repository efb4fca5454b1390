/**
 * Extracts the public interface of a version as a list of facts. The sources are the reference pages, openapi.yaml, the
 * chart and its alerting rules, the Dockerfile and the clients, all of which other tests compare with the code.
 *
 * scripts/release/record.ts records the facts of the last release, and test/compat checks the current version against
 * them. The wording of each subject is therefore a stored format and must not change.
 */
import { parse } from "yaml";
import { httpFacts } from "./surface-http.ts";
import { at, entriesOf, type Fact, fact, textOf } from "./facts.ts";

/** The contents of all files in the repository, keyed by path. */
type Tree = ReadonlyMap<string, string>;

/** Maps each subject to its value, which is empty if the subject only has to exist. */
export type Surface = ReadonlyMap<string, string>;

export function surfaceOf(tree: Tree): Surface {
  const read = (path: string): string => tree.get(path) ?? "";
  const namesIn = (folder: string, pattern: RegExp): readonly string[] =>
    [...tree.keys()].flatMap((path) =>
      path.startsWith(folder) ? (pattern.exec(path.slice(folder.length))?.[1] ?? []) : [],
    );
  const templates = [...tree].filter(([path]) => path.startsWith("charts/tenure/templates/")).map(([, text]) => text);
  const pages = [...tree].filter(([path]) => /(?<!CHANGELOG)\.md$/u.test(path)).map(([, text]) => text);
  const documented = new Set(pages.flatMap((text) => namesOf(text, /\b(tenure\.\w+)\b(?!\.\w)/gu)));
  const named = (kind: string, names: readonly string[]): readonly Fact[] =>
    names.map((name) => fact(`${kind} ${name}`));
  // Only the final stage is public. Build stages may change freely.
  const image =
    read("Dockerfile")
      .split(/^FROM /mu)
      .at(-1) ?? "";
  return new Map([
    ...httpFacts(parse(read("openapi.yaml"))),
    ...settingFacts(read("docs/reference/configuration.md")),
    ...commandFacts(read("docs/reference/command-line.md")),
    ...tableRows(read("docs/reference/metrics.md")).map(([name, type, labels]) =>
      fact(`metric ${name}`, `${type} {${labels}}`),
    ),
    ...tableRows(read("docs/reference/errors.md")).map(([name, status = ""]) =>
      fact(`error ${name}`, /^\d+$/u.test(status) ? status : ""),
    ),
    ...named("log event", namesOf(read("src/adapters/ops/log-lines.ts"), /^ {2}(\w+): \{/gmu)),
    ...named(
      "log event",
      namesIn("src/features/", /^(\w+\/log-lines\.ts)$/u).flatMap((path) =>
        namesOf(read(`src/features/${path}`), /(?:case|kind [!=]==) "(\w+)"/gu),
      ),
    ),
    ...chartFacts(JSON.parse(read("charts/tenure/values.schema.json")), parse(read("charts/tenure/values.yaml")), []),
    ...named(
      "chart template",
      templates.flatMap((text) => namesOf(text, /define "(tenure\.\w+)"/gu)).filter((name) => documented.has(name)),
    ),
    ...named("chart preset", namesIn("charts/tenure/", /^(values-.*\.yaml)$/u)),
    ...named("manifests", namesIn("manifests/", /^([^/]+)\/kustomization\.yaml$/u)),
    ...named("rule", namesOf(read("charts/tenure/files/rules.yaml"), /^ +- (?:alert|record): (\S+)$/gmu)),
    ...named("image", namesOf(image, /^((?:EXPOSE|USER|WORKDIR) .+)$/gmu)),
    ...named("image runs", namesOf(image, /^ENTRYPOINT .*"([^"]+)"\]$/gmu)),
    ...clientFacts(tree),
  ]);
}

function namesOf(text: string, pattern: RegExp): readonly string[] {
  return [...text.matchAll(pattern)].map(([, name = ""]) => name);
}

/** Returns the table rows that start with a code span, as plain text. */
function tableRows(page: string): readonly (readonly string[])[] {
  return namesOf(page, /^\| (`.*) \|$/gmu).map((row) =>
    row.split(" | ").map((cell) => cell.replaceAll(/[`\\]/gu, "").trim()),
  );
}

function settingFacts(page: string): readonly Fact[] {
  return tableRows(page)
    .filter(([name = ""]) => /^TENURE_\w+$/u.test(name))
    .flatMap(([name = "", ...cells]) => {
      const flag = cells[0]?.startsWith("--") === true ? cells.shift() : undefined;
      const [fallback = "", allowed = ""] = cells;
      // Only a literal default is recorded, because a default that is described in prose may be reworded.
      const isLiteral = page.includes(`| \`${name}\`${flag === undefined ? "" : ` | \`${flag}\``} | \`${fallback}\` |`);
      return [
        fact(`setting ${name}`),
        ...(flag === undefined ? [] : [fact(`flag ${flag}`, name)]),
        ...(isLiteral ? [fact(`setting ${name} by default`, fallback)] : []),
        ...samplesOf(allowed).map((sample) => fact(`setting ${name} takes ${sample}`)),
      ];
    });
}

/** Derives sample values from a description of allowed values: its bounds, choices and examples. */
export function samplesOf(allowed: string): readonly string[] {
  // Bounds that follow "each" apply to the elements of a list, and are not values of the setting.
  const [, min, max] = /(?<!\beach .*)from (\w+) to (\w+)/u.exec(allowed) ?? [];
  const [, above, below] = /above ([\d.]+) and below ([\d.]+)/u.exec(allowed) ?? [];
  const [, example] = /such as (\S+?)(?:,|$| for )/u.exec(allowed) ?? [];
  const [, others, last] = /^((?:[a-z]+, )*[a-z]+) or ([a-z]+)(?:;|$)/u.exec(allowed) ?? [];
  const inner = above === undefined || below === undefined ? [] : [Number(above) + 0.001, Number(below) - 0.001];
  const words = others === undefined || last === undefined ? [] : [...others.split(", "), last];
  return [min, max, example, ...inner.map((value) => value.toFixed(3)), ...words].filter((text) => text !== undefined);
}

/** Extracts each command, with the flags and exit statuses from its section of the page. */
function commandFacts(page: string): readonly Fact[] {
  const commands = new Set(namesOf(page, /^\| \[?`(?!kubectl )([a-z][a-z-]*)/gmu));
  const [general = "", ...parts] = page.split(/^## /mu);
  const isAbout = (name: string, text: string): boolean =>
    text.startsWith(`${name}\n`) || text.startsWith("For all commands\n");
  return [...commands].flatMap((name) => {
    const row = general.split("\n").find((line) => line.startsWith(`| \`${name}\``)) ?? "";
    // Outside its table of commands, the general section of the page applies at least to `status`.
    const prose = name === "status" ? general.replaceAll(/^\| \[?`[a-z].*/gmu, "") : "";
    const text = [row, prose, ...parts.filter((part) => isAbout(name, part))].join("\n");
    const flags = new Set(namesOf(text, /`(--[a-z-]+)[ `]/gu));
    const statuses = namesOf(text, /^\| (\d) \|/gmu);
    return [
      `command ${name}`,
      ...[...flags].map((flag) => `command ${name} ${flag}`),
      ...statuses.map((status) => `command ${name} ends with ${status}`),
    ].map((subject) => fact(subject));
  });
}

const BOUNDS: ReadonlySet<string> = new Set(["type", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"]);

/** Extracts the types, bounds and defaults of the chart's values. */
function chartFacts(schema: unknown, values: unknown, path: readonly string[]): readonly Fact[] {
  return entriesOf(at(schema, "properties")).flatMap(([name, child]) => {
    const here = [...path, name];
    const value = at(values, name);
    const subject = `chart value ${here.join(".")}`;
    return [
      fact(subject),
      ...entriesOf(at(child, "enum")).map(([, word]) => fact(`${subject} takes ${textOf(word)}`)),
      ...entriesOf(child)
        .filter(([bound]) => BOUNDS.has(bound))
        .map(([bound, limit]) => fact(`${subject} ${bound}`, [limit].flat().map(textOf).join("|"))),
      ...(at(child, "properties") === undefined ? [fact(`${subject} by default`, textOf(value))] : []),
      ...chartFacts(child, value, here),
    ];
  });
}

/** Extracts the exported names of each client library. */
function clientFacts(tree: Tree): readonly Fact[] {
  const facts: Fact[] = [];
  const add = (client: string, names: readonly string[]): void =>
    void facts.push(...names.map((name) => fact(`${client} client ${name}`)));
  for (const [path, text] of tree) {
    if (path === "clients/python/src/tenure/__init__.py") {
      add("Python", namesOf(/^__all__ = \[[^\]]*\]/mu.exec(text)?.[0] ?? "", /"(\w+)"/gu));
    } else if (path === "clients/typescript/src/index.ts") {
      add("TypeScript", namesOf(text, /^export (?:async )?(?:function|interface|type|const|class) (\w+)/gmu));
      add("TypeScript", namesOf(namesOf(text, /^export (?:type )?\{([^}]*)\}/gmu).join(), /(\w+)(?= *(?:,|$))/gu));
    } else if (/^clients\/go\/(?:(?:controller|gocron)\/)?[a-z]+\.go$/u.test(path) && !path.endsWith("_test.go")) {
      const methods = [...text.matchAll(/^func \(\w+ \*?([A-Z]\w*)\) ([A-Z]\w*)/gmu)];
      add("Go", namesOf(text, /^(?:func|type) ([A-Z]\w*)/gmu));
      add(
        "Go",
        methods.map(([, type, name]) => `${type}.${name}`),
      );
    } else if (/^clients\/java\/.*\.java$/u.test(path) && !/\/(?:internal|test)\//u.test(path)) {
      const [type = ""] = namesOf(text, /^public (?:final |sealed )?(?:class|interface) (\w+)/gmu);
      const names = type === "" ? [] : namesOf(text, /^ {4}public [^=(]*?(\w+)\(/gmu);
      add("Java", [type, ...new Set(names.map((name) => `${type}.${name}`))].filter(Boolean));
    }
  }
  return facts;
}

/** Returns the released facts that no longer hold. Bounds may be widened or removed. */
export function brokenFacts(released: Surface, current: Surface): readonly string[] {
  return [...released].flatMap(([subject, value]) => {
    const now = current.get(subject);
    if (now !== undefined) return isCompatible(subject, value, now) ? [] : [`${subject}: ${value}, now ${now}`];
    const [bounded = "", what] = subject.split(BOUND);
    const isBound = what !== undefined && current.has(bounded);
    return isBound && ![...current.keys()].some((other) => other.startsWith(bounded + what))
      ? []
      : [`${subject}: gone`];
  });
}

/** Matches the constraints on a chart value. Removing all constraints of one kind allows every value. */
const BOUND = /( takes | minimum| maximum| exclusiveM)/u;

function isCompatible(subject: string, value: string, now: string): boolean {
  if (subject.endsWith("inimum")) return Number(now) <= Number(value);
  if (subject.endsWith("aximum")) return Number(now) >= Number(value);
  if (subject.endsWith(" type")) return value.split("|").every((type) => now.split("|").includes(type));
  return now === value;
}
