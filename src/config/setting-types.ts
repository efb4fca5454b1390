/**
 * Kinds of values: how a text is read, and what is allowed, in one object, so that message, help and check agree.
 *
 * Kinds of values that name something in a network. Names are checked against the rules of Kubernetes, addresses by
 * the parser of the platform; nothing is looked up.
 */
import { Resolver } from "node:dns";
import { BlockList, isIP, isIPv6 } from "node:net";
import { MAX_NAME_LENGTH, MAX_PATH_BYTES } from "../base/limits.ts";
import type { GroupLeasePlace } from "../group-lease-store/open.ts";

const LABEL = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/;
const MAX_LABEL_LENGTH = 63;
/** Before the path of a group lease. */
export const FILE = "file:";
const MAX_PORT = 65_535;

const loopback = new BlockList();
loopback.addSubnet("127.0.0.0", 8, "ipv4");
loopback.addAddress("::1", "ipv6");

export const port: SettingType<number> = {
  ...integer(0, MAX_PORT),
  allowed: `a port from 1 to ${MAX_PORT}, or 0 for any that is free`,
};

/** The name of a pod or of a group. */
export const dnsName: SettingType<string> = {
  allowed: "a name of lower-case letters, digits, - and .",
  parse(text) {
    must(text.length <= MAX_NAME_LENGTH, `${text.length} characters long, ${MAX_NAME_LENGTH} at most`);
    for (const label of text.split(".")) {
      must(label.length <= MAX_LABEL_LENGTH, `a part of more than ${MAX_LABEL_LENGTH} characters`);
      must(LABEL.test(label), "not a DNS name: each part is of a-z, 0-9 and -, without - at either end");
    }
    return text;
  },
};

/** What Kubernetes puts into `metadata.uid`. */
export const uid: SettingType<string> = {
  allowed: "1 to 63 letters, digits and -",
  parse(text) {
    must(/^[0-9a-zA-Z-]{1,63}$/.test(text), "not a UID");
    return text;
  },
};

export const groupLeasePlace: SettingType<GroupLeasePlace> = {
  allowed: "the name of a Lease, or file:PATH, such as file:/run/tenure/group",
  parse(text) {
    if (!text.startsWith(FILE)) return { kind: "object", name: dnsName.parse(text) };
    must(text !== FILE, "no path behind file:");
    return { kind: "file", path: path("a file").parse(text.slice(FILE.length)) };
  },
};

/** A service's full DNS name: lower-cased, and without a trailing dot. */
export const serviceName: SettingType<string> = {
  allowed: "the full DNS name of a headless service, such as app-peers.default.svc.cluster.local",
  parse: (text) => dnsName.parse(text.toLowerCase().replace(/\.$/, "")),
};

/** An address to listen at. */
export const host: SettingType<string> = {
  allowed: "an IPv4 or IPv6 address (:: for all of both), or localhost",
  parse(text) {
    must(text === "localhost" || isIP(text) !== 0, "not an IP address");
    return text;
  },
};

/** An address that only this pod can reach: who holds the lock, and who may give it away, is nobody else's business. */
export const loopbackHost: SettingType<string> = {
  allowed: "localhost only: an address of 127.0.0.0/8, ::1 or localhost",
  parse(text) {
    const isLoopback = host.parse(text) === "localhost" || loopback.check(text, isIPv6(text) ? "ipv6" : "ipv4");
    must(isLoopback, "not a loopback address; the lock API is for this pod alone");
    return text;
  },
};

export const dnsServer: SettingType<string> = {
  allowed: "ip, ip:port or [ipv6]:port, such as 127.0.0.1:5353",
  parse(text) {
    new Resolver().setServers([text]);
    return text;
  },
};

export interface SettingType<T> {
  /** What is allowed, to stand after "allowed:". */
  readonly allowed: string;
  /** Accepts exactly what `allowed` says; throws what is wrong with any other text. */
  parse(text: string): T;
}

export function must(condition: boolean, problem: string): asserts condition {
  if (!condition) throw new Error(problem);
}

/** One of a few words, written exactly so. */
export function choice<const T extends string>(words: readonly T[]): SettingType<T> {
  return {
    allowed: `${words.slice(0, -1).join(", ")} or ${words.slice(-1).join("")}`,
    parse(text) {
      const word = words.find((candidate) => candidate === text);
      must(word !== undefined, "not one of the words known here");
      return word;
    },
  };
}

export const booleanType: SettingType<boolean> = {
  allowed: "true or false",
  parse: (text) => choice(["true", "false"]).parse(text) === "true",
};

/** A whole number in decimal digits, both bounds included. */
export function integer(min: number, max: number): SettingType<number> {
  return {
    allowed: `a whole number from ${min} to ${max}`,
    parse(text) {
      must(/^[+-]?\d{1,15}$/.test(text), "not a whole number");
      must(Number(text) >= min, `less than ${min}`);
      must(Number(text) <= max, `more than ${max}`);
      return Number(text);
    },
  };
}

/** A decimal fraction between two bounds, neither included. */
export function fractionBetween(min: number, max: number): SettingType<number> {
  return {
    allowed: `a decimal number above ${min} and below ${max}, such as 0.10 for 10 %`,
    parse(text) {
      must(/^[+-]?(\d{1,15}(\.\d{0,15})?|\.\d{1,15})$/.test(text), "not a decimal number");
      must(Number(text) > min, `not above ${min}`);
      must(Number(text) < max, `not below ${max}`);
      return Number(text);
    },
  };
}

/** A path of the file system, absolute or from the working directory. */
export function path(what: string, maxBytes: number = MAX_PATH_BYTES): SettingType<string> {
  return {
    allowed: `${what}, of at most ${maxBytes} bytes`,
    parse(text) {
      must(!text.includes("\0"), "a path cannot hold a zero byte");
      must(Buffer.byteLength(text) <= maxBytes, `${Buffer.byteLength(text)} bytes long`);
      return text;
    },
  };
}
