/**
 * Checks that a certificate identifies a peer. A trusted CA is not sufficient, because a CA may also issue certificates
 * to other workloads. The certificate must name the pod that the peer claims to be, or the group's headless service.
 */
import type { X509Certificate } from "node:crypto";
import { TenureError } from "../../base/errors.ts";
import { namespaceOf, withNamespace } from "../../base/service-name.ts";

/**
 * Returns null if the certificate has one of these DNS names, and an error otherwise:
 * - a name that matches `<name>.<service>`, where a wildcard stands for one whole label (RFC 9525, section 6.3);
 * - exactly `<service>`. A wildcard that merely covers the service does not count.
 */
export function validateCertificate(
  certificate: X509Certificate | undefined,
  name: string,
  service: string,
): TenureError | null {
  if (certificate === undefined) return certificateError("none was presented");
  const zone = service.replace(/\.$/, "");
  const podHost = `${name}.${zone}`;
  if (certificate.checkHost(podHost, { subject: "never", partialWildcards: false }) !== undefined) return null;
  if (certificate.checkHost(zone, { subject: "never", wildcards: false }) !== undefined) return null;
  return certificateError(
    `its names are ${certificate.subjectAltName ?? "missing"}; expected DNS:${podHost} or DNS:${zone}`,
  );
}

/**
 * The name that the certificates of peers must have, given this pod's own. That is `service`, unless the certificate
 * names that Service only in another namespace, because it was copied from there together with those of the peers.
 */
export function certifiedServiceOf({ subjectAltName = "" }: X509Certificate, service: string): string {
  const hosts = subjectAltName.split(", ").map((entry) => entry.replace(/^DNS:/u, "").toLowerCase());
  const named = hosts
    .flatMap((host) => [host, host.slice(host.indexOf(".") + 1)])
    .filter((name) => name === withNamespace(service, namespaceOf(name) ?? ""));
  return named.includes(service) ? service : (named[0] ?? service);
}

/** TLS verifies a certificate only during the handshake, so a connection must be reopened once this returns true. */
export function isExpired(certificate: X509Certificate | undefined): boolean {
  return certificate !== undefined && Date.now() > certificate.validToDate.getTime();
}

/** Builds the error for a chain that failed verification, from an OpenSSL code such as CERT_HAS_EXPIRED. */
export function chainErrorOf(code: string): TenureError {
  const hint = CHAIN_ERROR_HINTS.find(([codes]) => codes.test(code))?.[1];
  const description = code.toLowerCase().replaceAll("_", " ");
  return certificateError(hint === undefined ? description : `${description}: ${hint}`);
}

function certificateError(reason: string): TenureError {
  return new TenureError("peer_certificate", `invalid peer certificate: ${reason}`.slice(0, 500));
}

/** Advice for the OpenSSL codes that are not self-explanatory. */
const CHAIN_ERROR_HINTS: readonly (readonly [codes: RegExp, hint: string])[] = [
  [/ISSUER|LEAF_SIGNATURE/, "it was issued by another CA than those in ca.crt, or tls.crt lacks an intermediate CA"],
  [/SELF_SIGNED|SIGNATURE|UNTRUSTED|REJECTED/, "it was issued by another CA than those in ca.crt"],
  [/NOT_YET_VALID/, "check the system clocks of both nodes"],
  [/PURPOSE/, "its extended key usage lacks serverAuth or clientAuth; a peer needs both"],
];
