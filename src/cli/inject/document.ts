/**
 * One YAML or JSON document as plain values, which callers modify in place. A document that is not modified is printed
 * byte for byte. A modified one keeps its comments and the spelling of its scalars. Its aliases are expanded, so that a
 * change to a pod's labels cannot reach a selector that shares their anchor.
 */
import { isDeepStrictEqual } from "node:util";
import * as yaml from "yaml";
import { messageOf, TenureError } from "../../base/errors.ts";
import { isRecord } from "../../base/json.ts";
import { isSafePlain, resolvePlain } from "./scalars.ts";

/**
 * Bounds the values of one document, and those that excessive aliases add to the whole input. The largest object that
 * an API server accepts has fewer.
 */
const MAX_VALUES = 2_000_000;
/** Aliases are excessive if they multiply a document's nodes by more than this, which kubectl and Helm also refuse. */
const MAX_ALIAS_FACTOR = 100;
/** Ends the expansion of an alias that contains itself. Custom resource definitions reach a depth of about 40. */
const MAX_DEPTH = 200;

/** Characters that Kubernetes rejects or reads as line breaks, and that the `yaml` package does not escape. */
const UNESCAPED = /[\u007F-\u009F\u2028\u2029\uFEFF\uFFFE\uFFFF]/gu;
/** Kubernetes reads these characters as line breaks, but the `yaml` package does not. */
const UNUSUAL_LINE_BREAK = /[\r\u0085\u2028\u2029]/u;
/** The `yaml` package drops the spaces of a block scalar that has an indentation indicator and no other content. */
const BLANK_BLOCK = /^[|>][-+]?\d.*\n\n* \s*$/u;

declare global {
  interface JSON {
    /** Node.js has this function, but its types do not. */
    rawJSON(text: string): unknown;
  }
}

export interface Source {
  readonly text: string;
  /** The position of the document in the input, and of its first line, both from 1. */
  readonly number: number;
  readonly line: number;
}

export function invalidInput({ number, line }: Omit<Source, "text">, problem: string): TenureError {
  return new TenureError("manifest_invalid", `document ${number}, line ${line}: ${problem}`);
}

/** Reads a field that no schema covers, because a value of an unexpected type must not make the input invalid. */
export function fieldOf(value: unknown, ...path: readonly string[]): unknown {
  return path.reduce((parent, key) => (isRecord(parent) ? parent[key] : undefined), value);
}

/** Like `fieldOf`, for a list. Any other value has no items. */
export function itemsOf(value: unknown, ...path: readonly string[]): readonly unknown[] {
  const items = fieldOf(value, ...path);
  return Array.isArray(items) ? items : [];
}

/** Whether a value is unset. Within a collection, an empty string is a value, as in a node selector. */
export function isEmpty(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return (value ?? "") === "";
  return Object.values(value).every((each) => each !== "" && isEmpty(each));
}

export function toJson(value: unknown): string {
  return JSON.stringify(value, (_, each: unknown) => (typeof each === "bigint" ? JSON.rawJSON(`${each}`) : each), 2);
}

export function toYaml(value: unknown): string {
  return print(new yaml.Document(nodeOf(value), { schema: "failsafe" }));
}

function print(document: yaml.Document): string {
  return document
    .toString({ lineWidth: 0, doubleQuotedAsJSON: true, directives: false })
    .replaceAll(UNESCAPED, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

function valueOfScalar(node: yaml.Scalar): unknown {
  const text = typeof node.value === "string" ? node.value : "";
  if (node.tag === "tag:yaml.org,2002:binary") return Buffer.from(text, "base64").toString();
  const isResolved =
    node.tag === undefined ? node.type === "PLAIN" : /^tag:yaml\.org,2002:(?:int|float|bool|null)$/u.test(node.tag);
  return isResolved ? resolvePlain(text) : text;
}

function nodeOf(value: unknown): yaml.Node {
  if (Array.isArray(value)) return Object.assign(new yaml.YAMLSeq(), { items: value.map(nodeOf) });
  if (isRecord(value)) {
    const items = Object.entries(value).map(([key, each]) => new yaml.Pair(nodeOf(key), nodeOf(each)));
    return Object.assign(new yaml.YAMLMap(), { items });
  }
  const quotes = typeof value === "string" && /^[ -~]*"[ -~]*$/u.test(value) ? "QUOTE_SINGLE" : "QUOTE_DOUBLE";
  const type = typeof value !== "string" || isSafePlain(value) ? "PLAIN" : quotes;
  return Object.assign(new yaml.Scalar(String(value)), { type });
}

/**
 * Keeps a scalar's style unless the `yaml` package prints it incorrectly. It adds a line break before a folded line of
 * spaces, and omits the indentation indicator that Kubernetes needs before a leading tab. Only double quotes allow
 * escapes.
 */
function styleOf({ type, value }: yaml.Scalar): yaml.Scalar["type"] {
  const text = String(value);
  const isMisprinted =
    (type === "BLOCK_FOLDED" && /^[ \t]+$/mu.test(text)) || (type?.startsWith("BLOCK") && /^\n*\t/u.test(text));
  return isMisprinted || text.search(UNESCAPED) >= 0 ? "QUOTE_DOUBLE" : type;
}

function withComments(node: yaml.Node, original: unknown): yaml.Node {
  if (!yaml.isNode(original)) return node;
  const { comment, commentBefore, spaceBefore } = original;
  return Object.assign(node, { comment, commentBefore, spaceBefore });
}

export class ManifestDocument {
  readonly source: Source;
  readonly value: unknown;
  /** How many values the input's excessive aliases have added up to the end of this document. */
  readonly expansion: number;
  readonly #text: string;
  readonly #parsed: yaml.Document;
  readonly #lines = new yaml.LineCounter();
  readonly #aliases = new Map<yaml.Alias, yaml.Node>();
  /** The node from which each object and array in `value` was read. */
  readonly #origins = new WeakMap<object, yaml.YAMLMap | yaml.YAMLSeq>();
  readonly #maxSteps: number;
  #steps = 0;
  #nodes = 0;

  /** @param expansion that of the previous document */
  constructor(source: Source, expansion = 0) {
    this.source = source;
    this.#text = source.text.replaceAll("\r\n", "\n");

    try {
      // The failsafe schema leaves every scalar as text. Like kubectl, it lets a repeated key replace the earlier one.
      this.#parsed = yaml.parseDocument(this.#text, {
        schema: "failsafe",
        resolveKnownTags: false,
        uniqueKeys: false,
        prettyErrors: false,
        lineCounter: this.#lines,
      });
      const [error] = this.#parsed.errors;
      if (error !== undefined) throw this.#explain(error);
      this.#resolveAliases();
    } catch (error) {
      if (error instanceof RangeError) throw invalidInput(source, `nested too deeply: ${messageOf(error)}`);
      throw error;
    }

    const allowance = MAX_ALIAS_FACTOR * (this.#nodes + 1);
    this.#maxSteps = Math.min(MAX_VALUES, MAX_VALUES - expansion + allowance);
    this.value = this.#read(this.#parsed.contents, 0);
    this.expansion = expansion + Math.max(this.#steps - allowance, 0);
  }

  /** An error that points to the value at `path` within `parent`, which is part of `value`. */
  invalid(parent: unknown, path: readonly unknown[], problem: string): TenureError {
    let node: unknown = typeof parent === "object" && parent !== null ? this.#origins.get(parent) : undefined;
    for (const key of path) node = (yaml.isCollection(node) ? node.get(key, true) : undefined) ?? node;
    return this.#invalid(node ?? this.#parsed.contents, problem);
  }

  isModified(): boolean {
    this.#steps = 0;
    return !isDeepStrictEqual(this.value, this.#read(this.#parsed.contents, 0));
  }

  /** Prints the current value as YAML, without a document marker. */
  toYaml(): string {
    const lineBreak = this.#text.search(UNUSUAL_LINE_BREAK);
    if (lineBreak >= 0) throw this.#cannotPreserve(lineBreak, "a carriage return or a Unicode line break");
    this.#steps = 0;
    const document = new yaml.Document(this.#write(this.value, this.#parsed.contents), { schema: "failsafe" });
    document.commentBefore = this.#parsed.commentBefore;
    document.comment = this.#parsed.comment;
    return print(document);
  }

  /** The parser's own message does not reveal these two causes. */
  #explain({ pos, message }: yaml.YAMLError): TenureError {
    const directive = this.#text.search(/^%(?:YAML|TAG) /mu);
    const carriageReturn = this.#text.indexOf("\r");
    if (directive >= 0) return this.#invalidAt(directive, "kubectl and Helm do not accept a YAML directive. Remove it");
    if (carriageReturn >= 0) return this.#invalidAt(carriageReturn, "a line ends with CR alone. Use LF or CRLF");
    return this.#invalidAt(pos[0], `invalid YAML: ${message}`);
  }

  #cannotPreserve(offset: number, what: string): TenureError {
    return this.#invalidAt(offset, `cannot preserve ${what}. Remove it, or write it with escapes in double quotes`);
  }

  #invalidAt(offset: number, problem: string): TenureError {
    const line = this.source.line + Math.max(this.#lines.linePos(offset).line, 1) - 1;
    return invalidInput({ number: this.source.number, line }, problem);
  }

  #invalid(node: unknown, problem: string): TenureError {
    return this.#invalidAt(yaml.isNode(node) ? (node.range?.[0] ?? 0) : 0, problem);
  }

  #resolveAliases(): void {
    const anchors = new Map<string, yaml.Node>();
    yaml.visit(this.#parsed, {
      Node: (_, node) => {
        this.#nodes++;
        if (yaml.isAlias(node)) {
          const target = anchors.get(node.source);
          if (target === undefined) throw this.#invalid(node, `the alias *${node.source} has no anchor before it`);
          this.#aliases.set(node, target);
        } else if (node.anchor !== undefined) anchors.set(node.anchor, node);
      },
    });
  }

  #follow(node: unknown): unknown {
    return yaml.isAlias(node) ? this.#aliases.get(node) : node;
  }

  #count(node: unknown, depth: number): void {
    if (depth > MAX_DEPTH) throw this.#invalid(node, `nested more than ${MAX_DEPTH} levels deep`);
    if (++this.#steps > this.#maxSteps)
      throw this.#invalid(node, `the input expands to more than ${MAX_VALUES} values`);
  }

  /** The entries of a mapping by key. As in Kubernetes, a merge key overrides the entries before it. */
  #entries(map: yaml.YAMLMap, depth: number): Map<string, yaml.Pair> {
    const entries = new Map<string, yaml.Pair>();
    for (const pair of map.items) {
      const key = this.#follow(pair.key);
      this.#count(pair.key, depth);
      if (!yaml.isScalar(key))
        throw this.#invalid(key ?? map, "a key is not a string. Is this an unrendered template?");
      if (key.value === "" && key.type === "PLAIN") throw this.#invalid(key, "a key is empty");

      if (key.value !== "<<" || key.type !== "PLAIN") {
        entries.set(String(key.value), pair);
        continue;
      }

      const merged = this.#follow(pair.value);
      for (const item of yaml.isSeq(merged) ? merged.items.toReversed() : [merged]) {
        const other = this.#follow(item);
        if (!yaml.isMap(other)) throw this.#invalid(key, "expected a mapping, or a list of mappings, after <<");
        for (const [name, entry] of this.#entries(other, depth + 1)) entries.set(name, entry);
      }
    }
    return entries;
  }

  #read(nodeOrAlias: unknown, depth: number): unknown {
    const node = this.#follow(nodeOrAlias);
    this.#count(nodeOrAlias, depth);
    if (yaml.isScalar(node)) return valueOfScalar(node);
    if (!yaml.isMap(node) && !yaml.isSeq(node)) return null;
    const value = yaml.isSeq(node)
      ? node.items.map((item) => this.#read(item, depth + 1))
      : Object.fromEntries(
          [...this.#entries(node, depth)].map(([key, pair]) => [key, this.#read(pair.value, depth + 1)]),
        );
    this.#origins.set(value, node);
    return value;
  }

  /** @param previous the node that was in this position */
  #write(value: unknown, previous: unknown): yaml.Node {
    if (typeof value !== "object" || value === null) {
      const node = this.#follow(previous);
      const [start = 0, end = 0] = (yaml.isScalar(node) ? node.range : undefined) ?? [];
      if (BLANK_BLOCK.test(this.#text.slice(start, end))) throw this.#cannotPreserve(start, "a block of only spaces");
      const isKept = yaml.isScalar(node) && node.value !== "" && Object.is(valueOfScalar(node), value);
      if (!isKept) return withComments(nodeOf(value), previous);
      return withComments(Object.assign(new yaml.Scalar(node.value), { type: styleOf(node), tag: node.tag }), previous);
    }
    const origin = this.#origins.get(value);
    const node = Array.isArray(value) ? this.#writeList(value, origin) : this.#writeMap(value, origin);
    node.flow = origin?.flow === true && origin.items.length === node.items.length;
    return withComments(node, previous);
  }

  #writeList(list: readonly unknown[], origin: unknown): yaml.YAMLSeq {
    const items = yaml.isSeq(origin) ? origin.items : [];
    return Object.assign(new yaml.YAMLSeq(), { items: list.map((item, index) => this.#write(item, items[index])) });
  }

  #writeMap(object: object, origin: unknown): yaml.YAMLMap {
    const entries = yaml.isMap(origin) ? this.#entries(origin, 0) : undefined;
    const map = new yaml.YAMLMap();
    for (const [name, value] of Object.entries(object)) {
      const pair = entries?.get(name);
      const key = this.#follow(pair?.key);
      const keyNode = this.#write(yaml.isScalar(key) ? valueOfScalar(key) : name, pair?.key);
      map.items.push(new yaml.Pair(keyNode, this.#write(value, pair?.value)));
    }
    return map;
  }
}
