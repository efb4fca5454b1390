/**
 * Kinds of values that name something in a network. Names are checked against the rules of Kubernetes, addresses by
 * the parser of the platform; nothing is looked up.
 */
import { Resolver } from "node:dns";
import { BlockList, isIP, isIPv6 } from "node:net";
import { MAX_NAME_LENGTH } from "../base/limits.ts";
import type { GroupLeasePlace } from "../group-lease/open.ts";
import { integer, type SettingType, must, path } from "./kind.ts";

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
