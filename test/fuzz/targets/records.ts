/**
 * Parsed DNS records from a fake resolver (src/adapters/discovery/dns-discovery.ts).
 *
 * An input is `{"srv": [...] | "CODE", "a": {"<name>": [...] | "CODE"}, "aaaa": {...}}`. Invariants: there are at most
 * MAX_DNS_RECORDS distinct addresses, each from a response and with the port of its record or the default port, and the
 * only error is `discovery_failed`.
 */
import { promises as dns } from "node:dns";
import * as v from "valibot";
import { MAX_DNS_RECORDS } from "../../../src/base/limits.ts";
import type { Discovery } from "../../../src/ports/discovery.ts";
import { createDnsDiscovery } from "../../../src/adapters/discovery/dns-discovery.ts";
import { mutateJson, tryParseJson } from "../engine/json.ts";
import { expectedError, require, type Target } from "../engine/target.ts";

const SERVICE = "app-peers.default.svc.cluster.local";
const DEFAULT_PORT = 7_400;

const uint16 = v.pipe(
  v.number(),
  v.transform((value) => Math.abs(Math.trunc(value)) % 65_536),
);
const codeSchema = v.picklist(["ENOTFOUND", "ENODATA", "ETIMEOUT", "ESERVFAIL", "EBADRESP", "ECANCELLED"]);
const recordSchema = v.object({
  name: v.string(),
  port: v.fallback(uint16, 1),
  priority: v.fallback(uint16, 0),
  weight: v.fallback(uint16, 0),
});
const addressesSchema = v.fallback(v.record(v.string(), v.union([codeSchema, v.array(v.string())])), {});
const inputSchema = v.object({
  srv: v.fallback(v.union([codeSchema, v.array(recordSchema)]), []),
  a: addressesSchema,
  aaaa: addressesSchema,
});
type Answers = v.InferOutput<typeof inputSchema>;

const EMPTY: Answers = { srv: [], a: {}, aaaa: {} };
let answers: Answers = EMPTY;

function answerOf<T>(given: string | readonly T[] | undefined): Promise<readonly T[]> {
  if (typeof given === "object") return Promise.resolve(given);
  const code = given ?? "ENOTFOUND";
  return Promise.reject(Object.assign(new Error(code), { code }));
}

/** Replaces c-ares and returns the records of the current input. */
class FakeResolver {
  setServers(): void {}
  getServers(): readonly string[] {
    return [];
  }
  cancel(): void {}
  resolveSrv(): Promise<readonly unknown[]> {
    return answerOf<unknown>(answers.srv);
  }
  resolve4(host: string): Promise<readonly string[]> {
    return answerOf(Object.hasOwn(answers.a, host) ? answers.a[host] : undefined);
  }
  resolve6(host: string): Promise<readonly string[]> {
    return answerOf(Object.hasOwn(answers.aaaa, host) ? answers.aaaa[host] : undefined);
  }
}

async function listed(discovery: Discovery): Promise<string> {
  const known = new Set([answers.a, answers.aaaa].flatMap((each) => Object.values(each).flat()));
  const records = typeof answers.srv === "string" ? [] : answers.srv;
  try {
    const found = await discovery.addresses();
    require(found.length <= MAX_DNS_RECORDS, "the number of addresses must be bounded");
    require(found.every(({ host }) => known.has(host)), "every address must come from a DNS response");
    const ports = new Set([DEFAULT_PORT, ...records.map(({ port }) => port)]);
    require(found.every(
      ({ port }) => ports.has(port) && port !== 0,
    ), "every port must be from a record or the default");
    require(new Set(found.map(({ host, port }) => `${host} ${port}`)).size ===
      found.length, "addresses must be distinct");
    return `${Math.min(found.length, 3)} ${found.some(({ port }) => port === DEFAULT_PORT) ? "default port" : ""}`;
  } catch (error) {
    return expectedError(error, ["discovery_failed"]);
  }
}

export function open(): Target {
  const original = dns.Resolver;
  Reflect.set(dns, "Resolver", FakeResolver);
  const discovery = createDnsDiscovery({
    service: SERVICE,
    defaultPort: DEFAULT_PORT,
    server: null,
  });
  Reflect.set(dns, "Resolver", original);
  const record = (name: string, port = DEFAULT_PORT): unknown => ({ name, port, priority: 0, weight: 1 });
  const seed = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
  const pod = (at: number): string => `app-${at}.${SERVICE}`;
  return {
    covers: ["src/adapters/discovery/"],
    seeds: [
      seed({
        srv: [0, 1, 2].map((at) => record(pod(at), 7_000 + at)),
        a: { [pod(0)]: ["10.0.0.1"], [pod(1)]: ["10.0.0.2"] },
        aaaa: {},
      }),
      seed({ srv: "ENOTFOUND", a: { [SERVICE]: ["10.0.0.2"] }, aaaa: { [SERVICE]: ["fd00::2"] } }),
      seed({
        srv: [record("ip-10-0-0-9.test"), record(".", 1), record("APP-1.TEST", 0)],
        a: { "ip-10-0-0-9.test": ["10.0.0.9"] },
        aaaa: {},
      }),
      seed({ srv: "ETIMEOUT", a: { [SERVICE]: "ESERVFAIL" }, aaaa: { [SERVICE]: ["fd00::2"] } }),
    ],
    mutate: mutateJson,
    async run(input) {
      const given = v.safeParse(inputSchema, tryParseJson(input)?.value);
      answers = given.success ? given.output : EMPTY;
      return listed(discovery);
    },
  };
}
