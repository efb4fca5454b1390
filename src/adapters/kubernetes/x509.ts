/**
 * Generates a CA and one certificate that all peers of a group share. The CA's private key is discarded immediately, so
 * the CA can never sign another certificate.
 */
import type { webcrypto } from "node:crypto";
import "reflect-metadata"; // @peculiar/x509 requires the application to load this polyfill first
import * as x509 from "@peculiar/x509";

/**
 * Validity of the certificates that the chart's Job issues: two years. The Job renews them twice a year, which leaves
 * time to notice a failed renewal.
 */
export const CERTIFICATE_VALIDITY_MS = 730 * 86_400_000;
/** New certificates are backdated by this much, because the clocks of other nodes may be behind. */
export const CLOCK_SKEW_MS = 3_600_000;

/** All fields are PEM-encoded. */
export interface PeerCertificate {
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
}

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;

/** The certificate names the service and, through a wildcard, each of its pods. */
export async function makePeerCertificate(service: string): Promise<PeerCertificate> {
  const [caKeys, keys] = await Promise.all([newKeys(), newKeys()]);
  const now = Date.now();
  const common = {
    // Backdated, because the clocks of other nodes may be behind.
    notBefore: new Date(now - CLOCK_SKEW_MS),
    notAfter: new Date(now + CERTIFICATE_VALIDITY_MS),
    signingAlgorithm: ALGORITHM,
  };

  const ca = await x509.X509CertificateGenerator.createSelfSigned({
    ...common,
    // The name must be unique, because peers trust both the old and the new CA during a rotation.
    name: `CN=tenure peers ${crypto.randomUUID()}`,
    keys: caKeys,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
      await x509.SubjectKeyIdentifierExtension.create(caKeys.publicKey),
    ],
  });

  const certificate = await x509.X509CertificateGenerator.create({
    ...common,
    subject: "CN=tenure peer",
    issuer: ca.subject,
    publicKey: keys.publicKey,
    signingKey: caKeys.privateKey,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
      new x509.SubjectAlternativeNameExtension([
        { type: "dns", value: service },
        { type: "dns", value: `*.${service}` },
      ]),
      await x509.AuthorityKeyIdentifierExtension.create(caKeys.publicKey),
    ],
  });

  const key = x509.PemConverter.encode(await crypto.subtle.exportKey("pkcs8", keys.privateKey), "PRIVATE KEY");
  return { ca: `${ca.toString("pem")}\n`, certificate: `${certificate.toString("pem")}\n`, key: `${key}\n` };
}

function newKeys(): Promise<webcrypto.CryptoKeyPair> {
  return crypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
}
