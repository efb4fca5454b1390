/** Mutates the JSON body of an HTTP message and corrects its Content-Length, so that the whole message is read. */
import { mutateJson } from "./json.ts";
import type { Mutator } from "./target.ts";

/** The separator between the headers and the body. */
export const END = "\r\n\r\n";

/** The number of recent corpus inputs whose bodies are used for crossover. */
const CROSSOVER_INPUTS = 20;

function bodyAt(input: Buffer): number {
  return input.indexOf(END) + END.length;
}

export const mutateBody: Mutator = (input, prng, others) => {
  const at = bodyAt(input);
  const bodies = others.slice(-CROSSOVER_INPUTS).map((other) => other.subarray(bodyAt(other)));
  const body = mutateJson(input.subarray(at), prng, bodies);
  const head = input.toString("latin1", 0, at).replace(/Content-Length: \d+/u, `Content-Length: ${body.length}`);
  return Buffer.concat([Buffer.from(head, "latin1"), body]);
};
