/** Reads openapi.yaml, and validates values against its schemas. */
import { readFileSync } from "node:fs";
import Ajv2020 from "ajv/dist/2020.js";
import { parse } from "yaml";

interface Media {
  readonly schema: object;
  readonly example?: unknown;
}
export interface Response {
  readonly headers?: Readonly<Record<string, { readonly required: boolean; readonly schema: object }>>;
  readonly content?: Readonly<Record<string, Media>>;
}
interface Operation {
  readonly operationId: string;
  readonly requestBody?: { readonly content: Readonly<Record<string, Media>> };
  readonly responses: Readonly<Record<string, Response>>;
}
interface Document {
  readonly openapi: string;
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, object & { readonly example?: unknown }>> };
}

export const TEXT = readFileSync(new URL("../../../openapi.yaml", import.meta.url), "utf8");
export const RAW = parse(TEXT) as Document;
export const SPEC = resolve(RAW) as Document;
export const ajv = new Ajv2020.default({
  strict: true,
  allowUnionTypes: true,
  strictRequired: false,
  keywords: ["example"],
  formats: { int64: true },
});

/** Inlines every reference. The document has no recursive schemas. */
function resolve(node: unknown): unknown {
  if (Array.isArray(node)) return node.map(resolve);
  if (typeof node !== "object" || node === null) return node;
  if (!("$ref" in node)) return Object.fromEntries(Object.entries(node).map(([key, value]) => [key, resolve(value)]));
  const path = String(node.$ref);
  let target: unknown = RAW;
  for (const step of path.replace(/^#\//, "").split("/")) target = (target as Record<string, unknown>)[step];
  if (target === undefined) throw new Error(`openapi.yaml: ${path} cannot be resolved`);
  return resolve(target);
}

/** Returns the validation errors of `value`, or null if it is valid. */
export function validationErrors(schema: object, value: unknown): string | null {
  const isValid = ajv.validate(schema, value);
  return isValid ? null : ajv.errorsText();
}

export function operations(): { path: string; method: string; operation: Operation }[] {
  return Object.entries(SPEC.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ path, method: method.toUpperCase(), operation })),
  );
}

/** Converts a request path to its template in the document. */
export function templateOf(path: string): string {
  return path
    .replace(/\?.*/u, "")
    .replace(/^\/locks\/.*\//u, "/locks/{lock}/")
    .replace(/^\/shares\/.*/u, "/shares/{set}");
}
