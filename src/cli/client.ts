/**
 * Asks the sidecar of this pod, which is the same program. Answers are bounded in size, and in time unless the question
 * is one that waits.
 */
import { request } from "node:http";
import * as v from "valibot";
import { type ErrorCode, ERRORS, messageOf, TenureError } from "../base/errors.ts";
import { COMMAND_TIMEOUT_MS, MAX_COMMAND_ANSWER_BYTES } from "../base/limits.ts";
import { type Environment, readEnvironment } from "../config/environment.ts";
import { VARIABLES } from "../config/variables.ts";
import { exchange } from "../net/exchange.ts";
import type { ClusterResponse, HistoryResponse } from "../ports/application.ts";
import type { LockListResponse } from "../ports/named-locks.ts";

interface Answers {
  readonly "/cluster": ClusterResponse;
  readonly "/history": HistoryResponse;
  readonly "/locks": LockListResponse;
  readonly "/transfer": { readonly released: true };
  readonly "/resign": { readonly released: true };
  readonly "/init": { readonly formed: true };
  readonly "/rescue": { readonly rescued: true };
}

/** A field of each answer, by which it is told from that of another server. */
const FIELDS = {
  "/cluster": "members",
  "/history": "tenures",
  "/locks": "held",
  "/transfer": "released",
  "/resign": "released",
  "/init": "formed",
  "/rescue": "rescued",
} as const;

const Refusal = v.object({
  error: v.object({
    code: v.custom<ErrorCode>((code) => typeof code === "string" && Object.hasOwn(ERRORS, code)),
    message: v.string(),
  }),
});

/** With a body it is a POST, which has no limit of time. Throws `sidecar_unreachable`, or the sidecar's refusal. */
export async function ask<Path extends keyof Answers>(
  env: Environment,
  path: Path,
  body?: object,
): Promise<Answers[Path]> {
  if (!("withResolvers" in Promise)) {
    throw new TenureError("sidecar_unreachable", `commands need Node 22 or later; this is ${process.versions.node}`);
  }
  // As the sidecar reads them, though its other settings may be faulty.
  const { given } = readEnvironment(env);
  const { httpHost, httpPort } = VARIABLES;
  const host = given.get("httpHost") ?? httpHost.default.says;
  const port = given.get("httpPort") ?? httpPort.default.says;
  // Nobody knows which port the sidecar found free.
  const socketPath = port === "0" ? given.get("httpSocket") : undefined;
  const where = socketPath === undefined ? `${host}, port ${port}` : `the socket ${socketPath}`;
  let value: unknown;
  try {
    const signal = body === undefined ? { signal: AbortSignal.timeout(COMMAND_TIMEOUT_MS) } : {};
    const headers = { "Content-Type": "application/json" };
    const address = socketPath === undefined ? { host, port } : { socketPath };
    const method = body === undefined ? "GET" : "POST";
    const options = { ...address, path, method, headers, agent: false, ...signal };
    value = JSON.parse((await exchange(request(options), body, MAX_COMMAND_ANSWER_BYTES)).text);
  } catch (error) {
    const why = error instanceof Error && error.name === "AbortError" ? "it takes too long" : messageOf(error);
    const hint = `is it running, and is ${httpPort.name} its port?`;
    const message = `no answer of a sidecar from ${where}: ${why}; ${hint}`;
    throw new TenureError("sidecar_unreachable", message, { cause: error });
  }
  if (v.is(Refusal, value)) throw new TenureError(value.error.code, value.error.message);
  if (isAnswer(path, value)) return value;
  throw new TenureError("sidecar_unreachable", `what listens at ${where}, is no sidecar of this version`);
}

function isAnswer<Path extends keyof Answers>(path: Path, value: unknown): value is Answers[Path] {
  return typeof value === "object" && value !== null && FIELDS[path] in value;
}
