/**
 * Whether a certificate is a peer's. One of the right CA is not enough; it must name the pod that its owner says it
 * is, or the service whose peers these are.
 */
import type { X509Certificate } from "node:crypto";
import { TenureError } from "../base/errors.ts";

/**
 * Valid are: a DNS name that covers `<name>.<service>` (a wildcard stands for one whole label; RFC 9525, 6.3), and the
 * DNS name `<service>` itself, letter by letter: a wildcard above the service is not a peer's. Null: it is a peer's.
 */
export function validateCertificate(
  certificate: X509Certificate | undefined,
  name: string,
  service: string,
): TenureError | null {
  if (certificate === undefined) return objection("none was presented");
  const zone = service.replace(/\.$/, "");
  const full = `${name}.${zone}`;
  if (certificate.checkHost(full, { subject: "never", partialWildcards: false }) !== undefined) return null;
  if (certificate.checkHost(zone, { subject: "never", wildcards: false }) !== undefined) return null;
  return objection(`names ${certificate.subjectAltName ?? "nobody"}; a peer's has DNS:${full} or DNS:${zone}`);
}

/** Whether a connection that began with this certificate has to be made again, so that TLS looks at the present one. */
export function isExpired(certificate: X509Certificate | undefined): boolean {
  return certificate !== undefined && Date.now() > certificate.validToDate.getTime();
}

/** What is wrong with a chain that TLS did not accept, from OpenSSL's code, such as CERT_HAS_EXPIRED. */
export function validateChain(code: string): TenureError {
  const hint = HINTS.find(([codes]) => codes.test(code))?.[1];
  const words = code.toLowerCase().replaceAll("_", " ");
  return objection(hint === undefined ? words : `${words}: ${hint}`);
}

function objection(why: string): TenureError {
  return new TenureError("peer_certificate", `the certificate is not a peer's: ${why}`.slice(0, 500));
}

/** For codes that do not explain themselves. */
const HINTS: readonly (readonly [codes: RegExp, hint: string])[] = [
  [/ISSUER|LEAF_SIGNATURE/, "it comes from another CA than those in ca.crt, or its tls.crt lacks an intermediate one"],
  [/SELF_SIGNED|SIGNATURE|UNTRUSTED|REJECTED/, "it comes from another CA than those in ca.crt"],
  [/NOT_YET_VALID/, "are the clocks right?"],
  [/PURPOSE/, "its extended key usage lacks serverAuth or clientAuth; a peer needs both"],
];
