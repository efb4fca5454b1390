/**
 * `tenure inject`, a filter for Kubernetes manifests. It is bundled separately, so that a running sidecar does not have
 * it in memory. It writes either all manifests or none, because the next command in the pipeline applies them.
 */
import { realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Readable } from "node:stream";
import { TenureError } from "../../base/errors.ts";
import { printable } from "../format.ts";
import type { Environment } from "../../config/environment.ts";
import { renderGroup } from "./chart.ts";
import DEFAULT_GROUP from "./default-group.json" with { type: "json" };
import { findHelm, showThroughHelm } from "./helm-report.ts";
import { defaultLeaseOf } from "./lease.ts";
import { Manifests, MAX_INPUT_BYTES } from "./manifests.ts";
import { type Options, parseOptions, USAGE } from "./options.ts";
import { Report } from "./report.ts";
import { transform } from "./transform.ts";

const EXIT = { ok: 0, refused: 1, usage: 2 } as const;

export interface Result {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
  /** After a success, the lines of `stderr` that must reach the user. */
  readonly essentialWarnings?: string;
}

export interface Host {
  readonly stdin: Readable & { readonly isTTY?: boolean };
  readonly env: Environment;
  /** The path of the running program, dist/main.js or src/main.ts, or of a link to it. */
  readonly program: string;
}

/** Stops reading after the limit, which `Manifests` reports. */
async function readInput(stdin: Readable): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of stdin) {
    if (!Buffer.isBuffer(chunk)) continue;
    chunks.push(chunk);
    size += chunk.length;
    if (size > MAX_INPUT_BYTES) break;
  }
  return Buffer.concat(chunks);
}

function render(options: Options, { env, program }: Host): readonly unknown[] {
  const { valuesFile, leaseDuration } = options;
  if (valuesFile === undefined) return DEFAULT_GROUP;
  const chart = join(dirname(realpathSync(program)), "..", "charts", "tenure");
  // Helm sets HELM_BIN for its plugins.
  const helm = env["HELM_BIN"] ?? "helm";
  return renderGroup({ helm, chart, valuesFile, leaseDuration, defaultLease: defaultLeaseOf(options), env });
}

function failure(status: number, message: string): Result {
  return { status, stdout: "", stderr: `tenure inject: ${message}\n` };
}

function textOf(lines: readonly string[]): string {
  return lines.map((line) => `${printable(line)}\n`).join("");
}

export async function inject(args: readonly string[], host: Host): Promise<Result> {
  const invocation = parseOptions(args);
  if (invocation.kind === "help") return { status: EXIT.ok, stdout: `${USAGE}\n`, stderr: "" };
  if (invocation.kind === "invalid") return failure(EXIT.usage, `${invocation.problem}\nSee tenure inject --help.`);
  if (host.stdin.isTTY) return failure(EXIT.usage, "expected manifests on standard input, as from helm template");

  const { options } = invocation;
  try {
    const manifests = new Manifests(await readInput(host.stdin));
    const report = new Report(options.ignored);
    const added = transform(manifests, { options, rendered: render(options, host), env: host.env, report });

    const lines = report.lines();
    if (options.isCheck && !report.isRefused) lines.push("The check found no errors.");
    const stderr = textOf(lines);
    if (report.isRefused) return { status: EXIT.refused, stdout: "", stderr };

    // Printing can reject the input, so a check prints too.
    const output = manifests.print(added);
    const essentialWarnings = textOf(report.essentialWarnings());
    return { status: EXIT.ok, stdout: options.isCheck ? "" : output, stderr, essentialWarnings };
  } catch (error) {
    if (!(error instanceof TenureError)) throw error;
    return failure(EXIT.refused, `${error.code}: ${error.message.split("\n").map(printable).join("\n")}`);
  }
}

const UNSEEN_WARNINGS =
  "error: Helm would discard these warnings, because its standard error is neither a pipe nor a terminal. Check each " +
  "warning and pass its name to --ignore, or pipe Helm's output, as in: helm ... 2>&1 | tee FILE\n";

/** Returns what is left for this process to write. A warning that cannot reach the user becomes a refusal. */
function reportThroughHelm(helm: number, result: Result): Result {
  const { status, stderr, essentialWarnings = "" } = result;
  if (status !== EXIT.ok) return showThroughHelm(helm, stderr) ? { ...result, stderr: "" } : result;
  if (showThroughHelm(helm, stderr) || essentialWarnings === "") return result;
  return reportThroughHelm(helm, { status: EXIT.refused, stdout: "", stderr: essentialWarnings + UNSEEN_WARNINGS });
}

/** Runs the command with the streams of this process, and resolves to the exit status. */
export async function runInject(args: readonly string[]): Promise<number> {
  const host = { stdin: process.stdin, env: process.env, program: process.argv[1] ?? "" };
  const result = await inject(args, host);
  const helm = findHelm();
  const { status, stdout, stderr } = helm === undefined ? result : reportThroughHelm(helm, result);
  process.stderr.write(stderr);
  process.stdout.write(stdout);
  return status;
}
