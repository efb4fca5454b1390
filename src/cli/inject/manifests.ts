/** A stream of manifests, in YAML or as consecutive JSON objects. It is split into documents as kubectl splits it. */
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import * as v from "valibot";
import { isRecord } from "../../base/json.ts";
import { fieldOf, invalidInput, ManifestDocument, type Source, toJson, toYaml } from "./document.ts";

/** Bounds the parser's memory, which is about 100 times the size of its input. Large charts render about 6 MiB. */
export const MAX_INPUT_BYTES = 16 * 2 ** 20;

/** A Kubernetes object, which is a document or an item of a list. */
export interface Manifest {
  readonly kind: string;
  /** The API group, which is empty for the core group. */
  readonly group: string;
  readonly name: string;
  readonly namespace: string | undefined;
  /** Returns the object itself, for modification in place. Throws if it does not match the schema. */
  readonly as: <Schema extends v.GenericSchema>(schema: Schema) => v.InferInput<Schema>;
}

const Header = v.object({
  apiVersion: v.string(),
  kind: v.string(),
  metadata: v.nullish(v.object({ name: v.nullish(v.string()), namespace: v.nullish(v.string()) })),
});

function manifestsIn(document: ManifestDocument, value: unknown): Manifest[] {
  if (value === null) return [];
  if (!isRecord(value)) throw document.invalid(value, [], "expected a Kubernetes object with apiVersion and kind");

  // Every workload of a namespace reads its Services and policies, so each schema is checked only once.
  const verdicts = new Map<v.GenericSchema, boolean>();
  const matches = <Schema extends v.GenericSchema>(schema: Schema, object: unknown): object is v.InferInput<Schema> =>
    verdicts.getOrInsertComputed(schema, () => v.is(schema, object));

  const as: Manifest["as"] = (schema) => {
    if (matches(schema, value)) return value;
    const [issue] = v.safeParse(schema, value, { abortEarly: true }).issues ?? [];
    const path = issue?.path?.map(({ key }) => key) ?? [];
    const problem = issue?.input === undefined ? "is missing" : `is ${issue.received}: expected ${issue.expected}`;
    throw document.invalid(value, path, `${path.join(".")} ${problem}`);
  };

  const { apiVersion, kind, metadata } = as(Header);
  const items = value["items"];
  if (kind.endsWith("List") && Array.isArray(items)) return items.flatMap((item) => manifestsIn(document, item));

  const group = apiVersion.slice(0, Math.max(apiVersion.indexOf("/"), 0));
  const manifest = {
    kind,
    group,
    // The command renames the group's Job.
    get name(): string {
      return metadata?.name ?? "";
    },
    namespace: metadata?.namespace || undefined,
    as,
  };
  return [manifest];
}

/** Returns null unless the text consists of JSON objects, perhaps followed by one that is incomplete. */
function splitJson(text: string): string[] | null {
  const parts: string[] = [];
  let start = 0;
  let depth = 0;
  let isQuoted = false;
  for (let index = 0; index < text.length; index++) {
    const character = text.charAt(index);
    if (depth === 0 && !/[\s{]/u.test(character)) return null;
    if (character === '"') isQuoted = !isQuoted;
    else if (character === "\\") index++;
    else if (!isQuoted && character === "{") depth++;
    else if (!isQuoted && character === "}" && --depth === 0) {
      parts.push(text.slice(start, index + 1));
      start = index + 1;
    }
  }
  return /^\s*\{\s*"/u.test(text) ? [...parts, text.slice(start)] : null;
}

function sourcesOf(parts: readonly string[]): Source[] {
  let line = 1;
  // Comments before the first marker are not a document.
  const firstNumber = parts.length > 1 && /^\s*$/u.test(parts[0]?.replaceAll(/^#.*/gmu, "") ?? "") ? 0 : 1;
  return parts.map((text, index) => {
    const source = { text, number: firstNumber + index, line };
    line += text.split("\n").length - 1;
    return source;
  });
}

function invalidAtEnd(text: string, problem: string): Error {
  const parts = splitJson(text) ?? splitYaml(text);
  return invalidInput({ number: sourcesOf(parts).at(-1)?.number ?? 1, line: text.split("\n").length }, problem);
}

function splitYaml(text: string): string[] {
  return text.split(/(?<=\n)(?=---(?:\s|$))/u);
}

/** Windows PowerShell writes UTF-16. Files that were concatenated have a byte order mark at the start of any line. */
function decode(bytes: Buffer): string {
  const encoding = getBOMEncoding(bytes) ?? "utf-8";
  const textOf = (options: { readonly fatal: boolean }): string =>
    new TextDecoder(encoding, options).decode(bytes).replaceAll(/(?<=^|\n)\uFEFF/gu, "");

  if (bytes.length > MAX_INPUT_BYTES) {
    const problem = `the input exceeds ${MAX_INPUT_BYTES / 2 ** 20} MiB. Apply the CRDs separately`;
    throw invalidAtEnd(textOf({ fatal: false }), problem);
  }

  try {
    return textOf({ fatal: true });
  } catch {
    // The error has no position, but the first replacement character does.
    const [wellFormed = ""] = textOf({ fatal: false }).split("\uFFFD", 1);
    const expected = encoding.toUpperCase();
    const problem = `expected ${expected} text, but found an invalid byte sequence. Save every file as UTF-8`;
    throw invalidAtEnd(wellFormed, problem);
  }
}

export class Manifests {
  readonly objects: readonly Manifest[];
  /** Whether the input is the ResourceList that Kustomize passes to a function. */
  readonly isFunctionInput: boolean;
  readonly #documents: ManifestDocument[] = [];
  readonly #isJson: boolean;

  constructor(bytes: Buffer) {
    const text = decode(bytes);
    const json = splitJson(text);
    this.#isJson = json !== null;
    for (const source of sourcesOf(json ?? splitYaml(text))) {
      this.#documents.push(new ManifestDocument(source, this.#documents.at(-1)?.expansion));
    }
    this.objects = this.#documents.flatMap((document) => manifestsIn(document, document.value));
    this.isFunctionInput = this.#documents.some(({ value }) => fieldOf(value, "kind") === "ResourceList");
  }

  /** Prints the documents in the format of the input, followed by new objects. */
  print(added: readonly unknown[]): string {
    const usesCrlf = this.#documents.some(({ source }) => /^[^\n]*\r\n/u.test(source.text));
    const withLineEnds = (text: string): string => (usesCrlf ? text.replaceAll("\n", "\r\n") : text);
    const existing = this.#documents.map((document, index) => {
      const { text } = document.source;
      if (!document.isModified()) return text;
      if (this.#isJson) return withLineEnds(`${index === 0 ? "" : "\n"}${toJson(document.value)}`);
      return withLineEnds(`---\n${document.toYaml()}`);
    });
    const text = existing.join("");
    if (added.length === 0) return text;
    const appended = added.map((object) => (this.#isJson ? `${toJson(object)}\n` : `---\n${toYaml(object)}`));
    // Without a marker, kubectl would read a stream that starts with a brace as JSON.
    const marker = !this.#isJson && /^\s*\{/u.test(text) ? "---\n" : "";
    return withLineEnds(marker) + text + withLineEnds((text.endsWith("\n") ? "" : "\n") + appended.join(""));
  }
}
