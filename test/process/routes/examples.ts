/** The files of examples/work, and what their image and their cluster would provide. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect } from "vitest";
import { parse } from "yaml";
import { pathOf } from "../../../scripts/tools.ts";
import { Singleton } from "../../support/singletons.ts";
import { waitFor } from "../../support/timeout.ts";
import { freePort } from "../support/free-port.ts";
import { TENURE_RUN } from "../support/tenure-run.ts";

export const EXAMPLES = join(import.meta.dirname, "..", "..", "..", "examples");
export const PATH = [dirname(TENURE_RUN), dirname(pathOf("supercronic")), process.env["PATH"]].join(":");

interface Values {
  readonly lease: { readonly duration: string };
  readonly workload: { readonly command: readonly string[] };
}

export function valuesOf(example: string): Values {
  return parse(readFileSync(join(EXAMPLES, "work", `${example}.yaml`), "utf8")) as Values;
}

/** The container command of cron.yaml, with another crontab. */
export function cronCommand(crontab: string): readonly string[] {
  return [...valuesOf("cron").workload.command.slice(0, -1), crontab];
}

/** Returns the text of an example in which each key is replaced. Throws if the example lacks a key. */
export function customized(file: string, replacements: Readonly<Record<string, string>>): string {
  let source = readFileSync(join(EXAMPLES, file), "utf8");
  for (const [placeholder, replacement] of Object.entries(replacements)) {
    expect(source).toContain(placeholder);
    source = source.replaceAll(placeholder, () => replacement);
  }
  return source;
}

interface Queue {
  readonly url: string;
  /** Runs redis-cli, and returns its output. */
  call(words: readonly string[], input?: Buffer): string;
  stop(): Promise<void>;
}

export async function startQueue(): Promise<Queue> {
  const port = String(await freePort());
  const server = new Singleton(["redis-server", "--bind", "127.0.0.1", "--port", port, "--save", ""], "");
  await waitFor(() => expect(server.output).toContain("Ready to accept connections"));
  const url = `redis://127.0.0.1:${port}`;
  return {
    url,
    call: (words, input) => execFileSync("redis-cli", ["-e", "-u", url, ...words], { input, encoding: "utf8" }).trim(),
    stop: () => server.stop(),
  };
}
