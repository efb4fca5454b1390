/**
 * The input of `tenure inject` (src/cli/inject/manifests.ts, document.ts, scalars.ts).
 *
 * Invariant: the input is rejected with `manifest_invalid`, or a change to its objects is the only difference between
 * them and the objects in the output.
 */
import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import { Manifests } from "../../../src/cli/inject/manifests.ts";
import { bytesMutator } from "../engine/bytes.ts";
import { expectedError, require, type Target } from "../engine/target.ts";

const YAML = `# A comment.
apiVersion: v1
kind: A
labels: &labels { app: wiki, "on": on }
spec:
  <<: *labels
  numbers: [0644, 9007199254740993, 1.5, !!str 12] # a comment
  list:
    - 'it''s'
    - "\\u2028\\n"
    -
  folded: >
    one
      two
  literal: |+
    text

---
apiVersion: v1
kind: List
items:
  - { apiVersion: v1, kind: B }
`;
const JSON_STREAM = '{"apiVersion":"v1","kind":"A","a":["}\\"",1e3,9007199254740993]}\n{"apiVersion":"v1","kind":"B"}';
const TOKENS = [
  "\n---\n",
  "\n...\n",
  "\r\n",
  "\uFEFF",
  "\n  ",
  ": ",
  "- ",
  "? ",
  " #",
  "&a ",
  "*a",
  "<<: ",
  "|-",
  ">+",
];

const ADDED = { apiVersion: "v1", kind: "Added" };
const Anything = v.looseObject({});

function valuesOf({ objects }: Manifests): Record<string, unknown>[] {
  return objects.map((object) => object.as(Anything));
}

export function open(): Target {
  return {
    covers: ["src/cli/inject/manifests", "src/cli/inject/document", "src/cli/inject/scalars"],
    seeds: [Buffer.from(YAML), Buffer.from(JSON_STREAM)],
    mutate: bytesMutator(TOKENS),
    sample: 300,
    run(input) {
      let manifests: Manifests;
      try {
        manifests = new Manifests(input);
      } catch (error) {
        // The rest of a message may quote an alias, a tag or an escape.
        return expectedError(error, ["manifest_invalid"]).replace(/(?<=line #: .*)[^a-z :].*/isu, "");
      }
      const values = valuesOf(manifests);
      if (values.length === 0) return "no objects";
      for (const value of values) value["changed"] = true;
      const printed = valuesOf(new Manifests(Buffer.from(manifests.print([ADDED]))));
      require(isDeepStrictEqual(printed, [...values, ADDED]), "the output must contain the same values");
      return `${Math.min(values.length, 3)} objects`;
    },
  };
}
