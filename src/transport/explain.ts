/**
 * Socket and TLS errors in words: what was seen, and what to look at.
 *
 * The text of one cause is always the same: no port of ours, no time, no address of OpenSSL's memory.
 */
import { systemCodeOf, TenureError } from "../base/errors.ts";
import { validateChain } from "./certificate.ts";

const SYSTEM_TEXTS: ReadonlyMap<string, string> = new Map([
  ["ECONNREFUSED", "connection refused: nothing listens there"],
  ["EHOSTUNREACH", "no route to this host: a stale record, or a network policy"],
  ["ENETUNREACH", "no route to this network: a stale record, or no IPv6 here"],
  ["ETIMEDOUT", "no answer from this host: a stale record, or a network policy"],
  ["ECONNRESET", "the connection was reset"],
  ["EPIPE", "the connection was reset"],
  ["EMFILE", "too many open files in this process"],
  ["ENFILE", "too many open files on this machine"],
]);

/** Alerts by which TLS says that a certificate was not accepted. */
const CERTIFICATE_ALERT = /ALERT.*(CERTIFICATE|UNKNOWN_CA|ACCESS_DENIED)|PEER_DID_NOT_RETURN_A_CERTIFICATE/;

export function explain(error: Error): TenureError {
  if (error instanceof TenureError) return error;
  const code = systemCodeOf(error);
  if (code === null) return new TenureError("peer_unreachable", error.message);
  if (code.startsWith("ERR_SSL_")) return explainTls(code);
  // Those of a certificate's verification, such as CERT_HAS_EXPIRED, do not begin like those of the system.
  if (!code.startsWith("E")) return validateChain(code);
  return new TenureError("peer_unreachable", SYSTEM_TEXTS.get(code) ?? code);
}

function explainTls(code: string): TenureError {
  if (CERTIFICATE_ALERT.test(code)) {
    const message = code.includes("ALERT")
      ? "the other end did not accept this node's certificate"
      : "the other end presented no certificate";
    return new TenureError("peer_certificate", `${message} (${code})`);
  }
  if (/UNSUPPORTED_PROTOCOL|ALERT_PROTOCOL_VERSION/.test(code)) {
    return new TenureError("peer_protocol", `the ends share no version of TLS; peers speak 1.3 (${code})`);
  }
  if (/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|HTTP_REQUEST|RECORD_TOO_SMALL|UNKNOWN_PROTOCOL/.test(code)) {
    return new TenureError(
      "peer_protocol",
      `the other end does not speak TLS: has it TENURE_INSECURE_PEERS? (${code})`,
    );
  }
  return new TenureError("peer_unreachable", `TLS failed: ${code}`);
}
