/**
 * Generates the tables of docs/reference/http-api.md from openapi.yaml. The rest of that page is not generated.
 *
 * A cell shows the first paragraph of a description, so details belong in a later one.
 * Links in a description are relative to the root of the repository.
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { parse } from "yaml";
import { at, entriesOf, textOf } from "../release/facts.ts";

export const HTTP_API_PAGE = fileURLToPath(new URL("../../docs/reference/http-api.md", import.meta.url));

const API: unknown = parse(readFileSync(new URL("../../openapi.yaml", import.meta.url), "utf8"));
const SCHEMAS = at(API, "components", "schemas");
/** A comment that names a table, and the rows that follow it. */
const MARKED_TABLE = /^<!-- openapi: (?<name>\S+) -->\n\n(?:\|.*\n)+/gmu;

type Row = readonly [name: string, description: unknown];

/** Returns the page with its generated tables replaced. */
export function withHttpTables(page: string): string {
  const leaderParameters = parameters("/leader", "get");
  const lockParameters = parameters("/locks/{lock}/leader", "put").filter(([name]) =>
    leaderParameters.every(([common]) => common !== name),
  );
  const tables = new Map([
    ["routes", table("Route", routes())],
    ["parameters", table("Parameter", leaderParameters)],
    ["fields", table("Field", fields("Leader"))],
    ["reasons", table("Reason", reasons("Leader"))],
    ["lock-parameters", table("Parameter", lockParameters)],
    ["lock-reasons", table("Reason", reasons("LockLeader"))],
    ["share-reasons", table("Reason", reasons("Share"))],
  ]);

  return page.replaceAll(MARKED_TABLE, (_table, name: string) => {
    const text = tables.get(name);
    if (text === undefined) throw new Error(`http-api.md names the table ${name}, which does not exist`);
    return `<!-- openapi: ${name} -->\n\n${text}\n`;
  });
}

function routes(): readonly Row[] {
  return entriesOf(at(API, "paths")).flatMap(([path, operations]) =>
    entriesOf(operations)
      .filter(([method]) => method !== "head")
      .map(([method, operation]): Row => [`${method.toUpperCase()} ${path}`, at(operation, "summary")]),
  );
}

function parameters(path: string, method: string): readonly Row[] {
  return entriesOf(at(API, "paths", path, method, "parameters"))
    .map(([, parameter]) => resolved(parameter))
    .filter((parameter) => at(parameter, "in") === "query")
    .map((parameter) => [textOf(at(parameter, "name")), at(parameter, "description")]);
}

function fields(schema: string): readonly Row[] {
  return entriesOf(at(SCHEMAS, schema, "properties")).map(([name, field]) => [
    name,
    at(resolved(field), "description"),
  ]);
}

/** OpenAPI cannot describe the values of an enumeration, so the field's description lists them: "- `value`: …". */
function reasons(schema: string): readonly Row[] {
  const description = textOf(at(resolved(at(SCHEMAS, schema, "properties", "reason")), "description"));
  const items = description.matchAll(/^- `(?<name>[\w-]+)`: (?<meaning>.*(?:\n .*)*)/gmu);
  return [...items].map(({ groups }) => [textOf(groups?.["name"]), groups?.["meaning"]]);
}

function resolved(node: unknown): unknown {
  const reference = at(node, "$ref");
  return typeof reference === "string" ? at(API, ...reference.slice("#/".length).split("/")) : node;
}

function table(heading: string, rows: readonly Row[]): string {
  return [`| ${heading} | Description |`, "| --- | --- |", ...rows.map(row)].join("\n");
}

function row([name, description]: Row): string {
  if (typeof description !== "string") throw new Error(`openapi.yaml: ${name} needs a description`);
  const [paragraph = ""] = description.split("\n\n");
  return `| \`${name}\` | ${paragraph.trim().replaceAll(/\s+/gu, " ").replaceAll("](docs/", "](../")} |`;
}
