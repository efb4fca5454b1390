/**
 * Extracts the facts of the HTTP API from openapi.yaml: paths, parameters, and the fields of requests and responses.
 */
import { at, entriesOf, type Fact, textOf } from "./facts.ts";

const METHODS: ReadonlySet<string> = new Set(["get", "put", "post", "delete", "patch"]);

export function httpFacts(document: unknown): readonly Fact[] {
  const resolveRef = (node: unknown): unknown => {
    const reference = at(node, "$ref");
    return typeof reference === "string" ? resolveRef(at(document, ...reference.slice(2).split("/"))) : node;
  };

  /** Clients rely on required response fields staying present, and on optional request fields staying optional. */
  function* fields(where: string, schema: unknown, isResponse: boolean): Generator<Fact> {
    const node = resolveRef(schema);
    for (const [, value] of entriesOf(at(node, "enum"))) yield [`${where} may be ${textOf(value)}`, ""];
    for (const kind of ["oneOf", "anyOf", "allOf"]) {
      for (const [, part] of entriesOf(at(node, kind))) yield* fields(where, part, isResponse);
    }
    if (at(node, "items") !== undefined) yield* fields(`${where}[]`, at(node, "items"), isResponse);
    const required = entriesOf(at(node, "required")).map(([, name]) => textOf(name));
    if (!isResponse) yield [`${where} needs`, required.join(", ")];
    for (const [name, child] of entriesOf(at(node, "properties"))) {
      const type = [at(resolveRef(child), "type") ?? ""].flat().map(textOf).join("|");
      yield [`${where}.${name}`, type];
      if (isResponse && required.includes(name)) yield [`${where}.${name} is always there`, ""];
      yield* fields(`${where}.${name}`, child, isResponse);
    }
  }

  function* operation(where: string, node: unknown): Generator<Fact> {
    yield [where, ""];
    for (const [, parameter] of entriesOf(at(node, "parameters"))) {
      yield [`${where} ?${textOf(at(resolveRef(parameter), "name"))}`, ""];
    }
    for (const [, media] of entriesOf(at(resolveRef(at(node, "requestBody")), "content"))) {
      yield* fields(`${where} body`, at(media, "schema"), false);
    }
    for (const [status, response] of entriesOf(at(node, "responses"))) {
      for (const [type, media] of entriesOf(at(resolveRef(response), "content"))) {
        yield [`${where} ${status} ${type}`, ""];
        if (status === "200") yield* fields(`${where} ${status}`, at(media, "schema"), true);
      }
    }
  }

  return entriesOf(at(document, "paths")).flatMap(([path, methods]) =>
    entriesOf(methods)
      .filter(([method]) => METHODS.has(method))
      .flatMap(([method, node]) => [...operation(`${method.toUpperCase()} ${path}`, node)]),
  );
}
