/** Runs `tenure inject` in this process. Its PATH is empty by default, so that it never runs a real image tool. */
import { join } from "node:path";
import { Readable } from "node:stream";
import type { Environment } from "../../src/config/environment.ts";
import { inject, type Result } from "../../src/cli/inject/inject.ts";

const ROOT = join(import.meta.dirname, "..", "..");

/** @param input text, or objects to send as YAML documents */
export function runInject(
  input: string | Buffer | readonly object[],
  args: readonly string[],
  env: Environment = {},
): Promise<Result> {
  const isText = typeof input === "string" || Buffer.isBuffer(input);
  const text = isText ? input : input.map((object) => `---\n${JSON.stringify(object)}\n`).join("");
  const stdin = Readable.from([Buffer.from(text)]);
  return inject(args, { stdin, env: { PATH: "/nonexistent", ...env }, program: join(ROOT, "src", "main.ts") });
}
