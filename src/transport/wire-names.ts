/**
 * The message kinds and fields whose names on the wire differ from those in the code. Wire names are frozen, so the
 * codec translates them, and no other file uses them. Everything that is not listed has the same name in both.
 */
import type { PeerMessage } from "../ports/transport.ts";

/** By the name in the code: the wire name, and the names within the field's value or within each of its items. */
type Names = Readonly<Record<string, string | readonly [wireName: string, nested: Names]>>;

const TIMESTAMP: Names = { bootId: "life" };
const ASSIGNEE: Names = { size: "of" };
const PLEDGE_REQUEST: Names = { pledge: ["pledge", { origin: ["origin", TIMESTAMP] }] };

const MESSAGES: Partial<Record<PeerMessage["kind"], readonly [wireKind: string, fields: Names]>> = {
  appendRequest: ["appendRequest", PLEDGE_REQUEST],
  installSnapshot: ["installSnapshot", PLEDGE_REQUEST],
  snapshotPart: ["snapshotPart", { message: ["message", PLEDGE_REQUEST] }],
  appendReply: ["appendReply", { wantsLock: "asking", hasClientId: "named", origin: ["word", TIMESTAMP] }],
  handover: ["handover", { origin: ["word", TIMESTAMP] }],
  lockReport: [
    "lockAsk",
    {
      ackedSeq: "heard",
      origin: ["word", TIMESTAMP],
      rows: ["rows", { isSubscribed: "looks", assignee: ["seat", ASSIGNEE] }],
      shares: ["shares", ASSIGNEE],
    },
  ],
  lockUpdate: [
    "lockTell",
    {
      seq: "number",
      baseSeq: "since",
      ackedReportAt: "heard",
      origin: ["word", TIMESTAMP],
      ttlMs: "goodForMs",
      graceMs: "closedMs",
      rows: ["rows", { assignee: ["seat", ASSIGNEE] }],
      shares: ["shares", ASSIGNEE],
    },
  ],
  lockTable: [
    "lockTable",
    {
      graceMs: "closedMs",
      peers: ["peers", TIMESTAMP],
      rows: ["rows", { holder: ["holder", { assignee: ["seat", ASSIGNEE] }] }],
    },
  ],
};

/** The translation of a kind or a field in one direction. A name that maps to null is dropped. */
interface Translation {
  readonly name: string;
  readonly fields: ReadonlyMap<string, Translation | null> | null;
}

const TO_WIRE = translationsOf(MESSAGES, true);
const FROM_WIRE = translationsOf(MESSAGES, false);

/** Returns the value to serialize. The order of its fields is unchanged. */
export function toWire(frame: { readonly kind: string }): unknown {
  return translateFrame(frame, TO_WIRE);
}

/** Translates a parsed frame, which has not been validated yet. */
export function fromWire(value: unknown): unknown {
  return translateFrame(value, FROM_WIRE);
}

function translationsOf(names: Names, isToWire: boolean): ReadonlyMap<string, Translation | null> {
  const pairs = Object.entries(names).map(([ownName, entry]) => {
    const [wireName, nested] = typeof entry === "string" ? [entry] : entry;
    const fields = nested === undefined ? null : translationsOf(nested, isToWire);
    return isToWire
      ? ([ownName, { name: wireName, fields }] as const)
      : ([wireName, { name: ownName, fields }] as const);
  });
  // A later version may add a field that happens to have the translated name. It is unknown, so it must be ignored.
  return new Map<string, Translation | null>([...pairs.map(([, { name }]) => [name, null] as const), ...pairs]);
}

function translateFrame(frame: unknown, kinds: ReadonlyMap<string, Translation | null>): unknown {
  if (!isRecord(frame) || typeof frame["kind"] !== "string") return frame;
  const translation = kinds.get(frame["kind"]);
  if (translation === undefined) return frame;
  if (translation === null) return { kind: "unknown" };
  return Object.assign(translateFields(frame, translation.fields), { kind: translation.name });
}

function translate(value: unknown, fields: Translation["fields"]): unknown {
  if (fields === null) return value;
  if (Array.isArray(value))
    return value.map((item: unknown) => (isRecord(item) ? translateFields(item, fields) : item));
  return isRecord(value) ? translateFields(value, fields) : value;
}

function translateFields(value: Readonly<Record<string, unknown>>, fields: Translation["fields"]): object {
  const result: Record<string, unknown> = {};
  // Unlike `Object.keys`, this allocates nothing. Neither a message nor parsed JSON inherits enumerable fields.
  for (const key in value) {
    const translation = fields?.get(key);
    // Assigning `__proto__` would not create a field, but give the result the fields of its value.
    if (translation === null || key === "__proto__") continue;
    if (translation === undefined) result[key] = value[key];
    else result[translation.name] = translate(value[key], translation.fields);
  }
  return result;
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
