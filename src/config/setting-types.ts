/**
 * The types of setting values. Each type pairs a parser with a description of the allowed values, so that validation,
 * error messages and help stay consistent.
 *
 * Names are validated against the Kubernetes naming rules and addresses by Node's parser. Nothing is resolved.
 */
import { Resolver } from "node:dns";
import { BlockList, isIP, isIPv6 } from "node:net";
import { MAX_NAME_LENGTH } from "../base/limits.ts";
import type { GroupLeaseLocation } from "../adapters/group-lease-store/open.ts";

/** Maximum length of a directory path: Linux's PATH_MAX minus the terminating NUL. */
const MAX_PATH_BYTES = 4_095;
const LABEL = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/;
const MAX_LABEL_LENGTH = 63;
/** The prefix that marks a group lease location as a path. */
export const FILE_PREFIX = "file:";
const MAX_PORT = 65_535;

const loopback = new BlockList();
loopback.addSubnet("127.0.0.0", 8, "ipv4");
loopback.addAddress("::1", "ipv6");

export interface SettingType<T> {
  /** Describes the allowed values. Printed after "allowed:". */
  readonly allowed: string;
  /** Accepts the values that `allowed` describes, in any common spelling. Otherwise throws the problem. */
  parse(text: string): T;
}

export function ensure(condition: boolean, problem: string): asserts condition {
  if (!condition) throw new Error(problem);
}

/** One of a fixed set of lower-case values. The input may be in any case. */
export function choice<const T extends string>(choices: readonly T[]): SettingType<T> {
  return {
    allowed: `${choices.slice(0, -1).join(", ")} or ${choices.slice(-1).join("")}`,
    parse(text) {
      const match = choices.find((candidate) => candidate === text.toLowerCase());
      ensure(match !== undefined, "not one of the allowed values");
      return match;
    },
  };
}

export const TRUE_SPELLINGS = ["true", "yes", "on", "1"];
const FALSE_SPELLINGS = ["false", "no", "off", "0"];

export const booleanType: SettingType<boolean> = {
  allowed: "true or false",
  parse: (text) => TRUE_SPELLINGS.includes(choice([...TRUE_SPELLINGS, ...FALSE_SPELLINGS]).parse(text)),
};

/** A decimal integer between inclusive bounds. */
export function integer(min: number, max: number): SettingType<number> {
  return {
    allowed: `a whole number from ${min} to ${max}`,
    parse(text) {
      ensure(/^[+-]?\d{1,15}$/.test(text), "not a whole number");
      ensure(Number(text) >= min, `less than ${min}`);
      ensure(Number(text) <= max, `greater than ${max}`);
      return Number(text);
    },
  };
}

/** A decimal number between exclusive bounds. Helm renders small numbers with an exponent, such as `1e-05`. */
export function fractionBetween(min: number, max: number): SettingType<number> {
  return {
    allowed: `a decimal number above ${min} and below ${max}, such as 0.10 for 10 %`,
    parse(text) {
      ensure(/^[+-]?(\d{1,15}(\.\d{0,15})?|\.\d{1,15})(e-\d{1,2})?$/.test(text), "not a decimal number");
      ensure(Number(text) > min, `must be greater than ${min}`);
      ensure(Number(text) < max, `must be less than ${max}`);
      return Number(text);
    },
  };
}

/** A file system path, absolute or relative to the working directory. */
export function path(description: string, maxBytes: number = MAX_PATH_BYTES): SettingType<string> {
  return {
    allowed: `${description}, of at most ${maxBytes} bytes`,
    parse(text) {
      ensure(!text.includes("\0"), "contains a null byte");
      ensure(Buffer.byteLength(text) <= maxBytes, `${Buffer.byteLength(text)} bytes long; the maximum is ${maxBytes}`);
      return text;
    },
  };
}

export const port: SettingType<number> = {
  ...integer(0, MAX_PORT),
  allowed: `a port from 1 to ${MAX_PORT}, or 0 for any that is free`,
};

/** The name of a pod or of a group. */
export const dnsName: SettingType<string> = {
  allowed: "a name of lower-case letters, digits, - and .",
  parse(text) {
    ensure(text.length <= MAX_NAME_LENGTH, `${text.length} characters long; the maximum is ${MAX_NAME_LENGTH}`);
    for (const label of text.split(".")) {
      ensure(label.length <= MAX_LABEL_LENGTH, `contains a label longer than ${MAX_LABEL_LENGTH} characters`);
      ensure(
        LABEL.test(label),
        "not a DNS name: each label must consist of a-z, 0-9 and -, and must not start or end with -",
      );
    }
    return text;
  },
};

/** A Kubernetes `metadata.uid`. */
export const uid: SettingType<string> = {
  allowed: "1 to 63 letters, digits and -",
  parse(text) {
    ensure(/^[0-9a-zA-Z-]{1,63}$/.test(text), "not a UID");
    return text;
  },
};

export const groupLeasePlace: SettingType<GroupLeaseLocation> = {
  allowed: "the name of a Lease, or file:PATH, such as file:/run/tenure/group",
  parse(text) {
    if (!text.startsWith(FILE_PREFIX)) return { kind: "object", name: dnsName.parse(text) };
    ensure(text !== FILE_PREFIX, "missing path after file:");
    return { kind: "file", path: path("a file").parse(text.slice(FILE_PREFIX.length)) };
  },
};

/** A service's full DNS name: lower-cased, and without a trailing dot. */
export const serviceName: SettingType<string> = {
  allowed: "the full DNS name of a headless service, such as app-peers.default.svc.cluster.local",
  parse: (text) => dnsName.parse(text.toLowerCase().replace(/\.$/, "")),
};

/** The value of a Kubernetes label. */
export const labelValue: SettingType<string> = {
  allowed: "1 to 63 letters, digits, -, _ and .",
  parse(text) {
    ensure(/^[-\w.]{1,63}$/.test(text), "not a label value");
    return text;
  },
};

/** A comma-separated list that assigns a value of the given type to each label value. */
export function byLabelValue<T>(type: SettingType<T>): SettingType<ReadonlyMap<string, T>> {
  return {
    allowed: `pairs such as eu-1a=100,eu-1b=50, each with ${type.allowed}`,
    parse(text) {
      const entries = new Map<string, T>();
      for (const pair of text.split(",").filter((part) => part.trim() !== "")) {
        const [key = "", value = "", ...rest] = pair.split("=").map((part) => part.trim());
        ensure(value !== "" && rest.length === 0, `${pair.trim()} is not a pair`);
        ensure(!entries.has(key), `${key} is listed twice`);
        entries.set(labelValue.parse(key), type.parse(value));
      }
      ensure(entries.size > 0, "no pair");
      return entries;
    },
  };
}

/** An address to listen on. */
export const host: SettingType<string> = {
  allowed: "an IPv4 or IPv6 address (:: for all of both), or localhost",
  parse(text) {
    ensure(text === "localhost" || isIP(text) !== 0, "not an IP address");
    return text;
  },
};

/** An address that only this pod can reach, because the lock API is unauthenticated and can release the lock. */
export const loopbackHost: SettingType<string> = {
  allowed: "localhost only: an address of 127.0.0.0/8, ::1 or localhost",
  parse(text) {
    const isLoopback = host.parse(text) === "localhost" || loopback.check(text, isIPv6(text) ? "ipv6" : "ipv4");
    ensure(isLoopback, "not a loopback address; the lock API must be reachable only from this pod");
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
