/**
 * Frames to values and back: JSON, checked once and here. test/compat/golden/wire.json has one of each kind.
 *
 * For any bytes, a decoder returns a value that its schema accepts or throws a `TenureError`; nothing else.
 */
import { isUtf8 } from "node:buffer";
import * as v from "valibot";
import { TenureError } from "../base/errors.ts";
import { frameOf } from "./frame.ts";
import { MESSAGE_SCHEMAS } from "./schemas.ts";
import {
  type AcceptorFrame,
  type DiallerFrame,
  type Hello,
  helloSchema,
  MAGIC,
  outsiderSchema,
  pingSchema,
  pongSchema,
  PROTOCOL,
  type Refusal,
  refusalSchema,
  type Welcome,
  welcomeSchema,
  type WireFrame,
} from "./wire.ts";

/** A map, because the kind comes from outside: an object would also know "constructor". */
const DIALLER_SCHEMAS: ReadonlyMap<string, v.GenericSchema<unknown, DiallerFrame>> = new Map<
  string,
  v.GenericSchema<unknown, DiallerFrame>
>([...Object.entries(MESSAGE_SCHEMAS), ["ping", pingSchema], ["refusal", refusalSchema]]);

/** The frame of a value. Throws `frame_too_large` above MAX_FRAME_BYTES. */
export function encode(value: WireFrame): Buffer {
  return frameOf(JSON.stringify(value));
}

/** What a dialler says first. Throws `peer_protocol` for another version or none, `frame_malformed` else. */
export function decodeHello(body: Buffer): Hello {
  const value = parse(body);
  checkProtocol(value, "dialler");
  return check(helloSchema, "hello", value);
}

/** The pod that has said in a hello of protocol 2 that it is in no group, from what `decodeHello` threw; else null. */
export function outsiderOf({ code, cause }: TenureError): string | null {
  const { success, output } = v.safeParse(outsiderSchema, cause);
  return code === "peer_protocol" && success ? output.from.name : null;
}

/** What a dialler says once it was welcomed. Throws `frame_malformed`. */
export function decodeDiallerFrame(body: Buffer): DiallerFrame {
  const value = parse(body);
  const kind = kindOf(value);
  const schema = DIALLER_SCHEMAS.get(kind);
  return schema === undefined ? unknown(kind) : check(schema, kind, value);
}

/** What an acceptor answers to a hello. Throws `peer_protocol` for another version or none, `frame_malformed` else. */
export function decodeAnswer(body: Buffer): Welcome | Refusal {
  const value = parse(body);
  if (kindOf(value) === "refusal") return check(refusalSchema, "refusal", value);
  checkProtocol(value, "acceptor");
  return check(welcomeSchema, "welcome", value);
}

/** What an acceptor says once it has welcomed. Throws `frame_malformed`. */
export function decodeAcceptorFrame(body: Buffer): Exclude<AcceptorFrame, Welcome> {
  const value = parse(body);
  const kind = kindOf(value);
  if (kind === "refusal") return check(refusalSchema, "refusal", value);
  return kind === "pong" ? check(pongSchema, "pong", value) : unknown(kind);
}

/** What later versions add is dropped, and the connection stays. */
function unknown(kind: string): { readonly kind: "unknown" } {
  if (kind === "") throw malformed("a frame without a kind");
  return { kind: "unknown" };
}

function parse(body: Buffer): unknown {
  if (!isUtf8(body)) throw malformed("not UTF-8");
  try {
    return JSON.parse(body.toString("utf8"));
  } catch {
    throw malformed(`not JSON: ${quote(body.toString("utf8", 0, 24))}`);
  }
}

/** The message is read at both ends, so it says who is who. `sender`: of the frame. */
function checkProtocol(value: unknown, sender: "dialler" | "acceptor"): void {
  const given = isRecord(value) ? value : {};
  if (given["magic"] !== MAGIC) {
    throw new TenureError("peer_protocol", "the other end does not speak the protocol of tenure's peers");
  }
  if (given["protocol"] !== PROTOCOL) {
    const reader = sender === "dialler" ? "acceptor" : "dialler";
    const program = typeof given["version"] === "string" ? ` (tenure ${quote(given["version"])})` : "";
    const facts = `the ${sender}${program} speaks protocol ${quote(given["protocol"])}, the ${reader} ${PROTOCOL}`;
    const message = `${facts}: run the same version of tenure in every pod of the group`;
    throw new TenureError("peer_protocol", message, { cause: value });
  }
}

function check<T>(schema: v.GenericSchema<unknown, T>, what: string, value: unknown): T {
  const result = v.safeParse(schema, value, { abortEarly: true });
  if (result.success) return result.output;
  const [issue] = result.issues;
  const path = v.getDotPath(issue);
  throw malformed(`${what}${path === null ? "" : `.${path}`}: ${issue.message.slice(0, 200)}`);
}

function malformed(why: string): TenureError {
  return new TenureError("frame_malformed", why);
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}

function kindOf(value: unknown): string {
  const kind = isRecord(value) ? value["kind"] : undefined;
  return typeof kind === "string" ? kind : "";
}

/** Something from outside for a message: short, on one line. */
function quote(value: unknown): string {
  return (JSON.stringify(value) ?? "nothing").slice(0, 40);
}
