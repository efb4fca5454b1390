/**
 * A certificate chain that is as expensive to verify as its size allows: its RSA exponents are as long as the moduli.
 * All signatures are invalid, but OpenSSL checks each of them.
 */
import { generateKeyPairSync, randomBytes } from "node:crypto";
import type { IssuedCertificate } from "./ca.ts";

/** The longest modulus for which OpenSSL accepts an exponent of any length. */
const MODULUS_BYTES = 384;
const INTEGER = 0x02;
const BIT_STRING = 0x03;
const UTF8_STRING = 0x0c;
const UTC_TIME = 0x17;
const SEQUENCE = 0x30;
const SET = 0x31;
const VERSION_3 = Buffer.from("a003020102", "hex");
const SHA256_WITH_RSA = Buffer.from("300d06092a864886f70d01010b0500", "hex");
const RSA_KEY = Buffer.from("300d06092a864886f70d0101010500", "hex");
const COMMON_NAME = Buffer.from("0603550403", "hex");
const IS_CA = Buffer.from("a3133011300f0603551d130101ff040530030101ff", "hex");
const VALIDITY = tagged(
  SEQUENCE,
  tagged(UTC_TIME, Buffer.from("250101000000Z")),
  tagged(UTC_TIME, Buffer.from("490101000000Z")),
);

/** A leaf certificate with a real key, under `length` expensive CAs of 1.3 KB each. */
export function costlyChain(length: number): IssuedCertificate {
  const { publicKey, privateKey } = generateKeyPairSync("ec", {
    namedCurve: "P-256",
    publicKeyEncoding: { type: "spki", format: "der" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  });
  const cas = Array.from({ length }, (_, at) => certificate(`ca-${at}`, `ca-${at + 1}`, costlyKey(), IS_CA));
  const chain = [certificate("leaf", "ca-0", publicKey, Buffer.alloc(0)), ...cas];
  return { certPem: chain.map(pemOf).join("\n"), keyPem: privateKey };
}

function certificate(subject: string, issuer: string, key: Buffer, extensions: Buffer): Buffer {
  const content = tagged(
    SEQUENCE,
    VERSION_3,
    tagged(INTEGER, Buffer.of(1)),
    SHA256_WITH_RSA,
    nameOf(issuer),
    VALIDITY,
    nameOf(subject),
    key,
    extensions,
  );
  return tagged(SEQUENCE, content, SHA256_WITH_RSA, tagged(BIT_STRING, Buffer.of(0), longNumber(0x01)));
}

function costlyKey(): Buffer {
  const modulus = longNumber(0x7f);
  modulus[MODULUS_BYTES - 1] = 0xff; // odd
  const key = tagged(SEQUENCE, tagged(INTEGER, modulus), tagged(INTEGER, longNumber(0x7e)));
  return tagged(SEQUENCE, RSA_KEY, tagged(BIT_STRING, Buffer.of(0), key));
}

function longNumber(firstByte: number): Buffer {
  const bytes = randomBytes(MODULUS_BYTES);
  bytes[0] = firstByte;
  return bytes;
}

function nameOf(text: string): Buffer {
  return tagged(SEQUENCE, tagged(SET, tagged(SEQUENCE, COMMON_NAME, tagged(UTF8_STRING, Buffer.from(text)))));
}

function tagged(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(tag, ...size), content]);
}

function pemOf(der: Buffer): string {
  const lines = der.toString("base64").replaceAll(/.{64}/g, "$&\n").trimEnd();
  return `-----BEGIN CERTIFICATE-----\n${lines}\n-----END CERTIFICATE-----`;
}
