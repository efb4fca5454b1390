/**
 * Translates socket and TLS errors into a `TenureError` that describes the problem and its likely cause.
 *
 * The same cause always produces the same message, so that repeats can be recognized. Messages therefore contain no
 * local port, timestamp or OpenSSL memory address.
 */
import { systemCodeOf, TenureError } from "../../base/errors.ts";
import { chainErrorOf } from "./certificate.ts";

const SYSTEM_MESSAGES: ReadonlyMap<string, string> = new Map([
  ["ECONNREFUSED", "connection refused: nothing is listening at this address"],
  ["EHOSTUNREACH", "no route to host: check for a stale DNS record or a network policy"],
  ["ENETUNREACH", "network is unreachable: check for a stale DNS record or missing IPv6 support"],
  ["ETIMEDOUT", "connection timed out: check for a stale DNS record or a network policy"],
  ["ECONNRESET", "the connection was reset"],
  ["EPIPE", "the connection was reset"],
  ["EMFILE", "too many open files in this process"],
  ["ENFILE", "too many open files on this machine"],
]);

/** OpenSSL codes that indicate a rejected or missing certificate. */
const CERTIFICATE_ALERT = /ALERT.*(CERTIFICATE|UNKNOWN_CA|ACCESS_DENIED)|PEER_DID_NOT_RETURN_A_CERTIFICATE/;

const HTTP_ON_PEER_PORT =
  "an HTTP request reached the peer port, which does not affect the group: if Prometheus scrapes every port of " +
  "this pod, add the annotation prometheus.io/port";

export function explain(error: Error): TenureError {
  if (error instanceof TenureError) return error;
  const code = systemCodeOf(error);
  if (code === null) return new TenureError("peer_unreachable", error.message);
  if (code.startsWith("ERR_SSL_")) return explainTls(code);
  // System error codes start with "E". Certificate verification codes, such as CERT_HAS_EXPIRED, do not.
  if (!code.startsWith("E")) return chainErrorOf(code);
  return new TenureError("peer_unreachable", SYSTEM_MESSAGES.get(code) ?? code);
}

function explainTls(code: string): TenureError {
  if (CERTIFICATE_ALERT.test(code)) {
    const message = code.includes("ALERT")
      ? "the remote end rejected this node's certificate"
      : "the remote end presented no certificate";
    return new TenureError("peer_certificate", `${message} (${code})`);
  }

  if (/UNSUPPORTED_PROTOCOL|ALERT_PROTOCOL_VERSION/.test(code)) {
    return new TenureError("peer_protocol", `no common TLS version: peers require TLS 1.3 (${code})`);
  }
  // No peer sends HTTP, so this is not one of the errors that the status reports as trouble in the group.
  if (code === "ERR_SSL_HTTP_REQUEST") return new TenureError("frame_malformed", HTTP_ON_PEER_PORT);
  if (/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|RECORD_TOO_SMALL|UNKNOWN_PROTOCOL/.test(code)) {
    return new TenureError(
      "peer_protocol",
      `the remote end does not use TLS: check whether it has TENURE_INSECURE_PEERS set (${code})`,
    );
  }

  return new TenureError("peer_unreachable", `TLS failed: ${code}`);
}
