/**
 * Issues valid and invalid certificates for the pods. Valid certificates extend hours into the past and the future,
 * because faults step the wall clock by an hour.
 */
import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import { issue, type IssuedCertificate, makeCa, type TestCa, writeTlsDir } from "../support/ca.ts";
import { SERVICE } from "../support/local-group.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

export type CertificateKind = "good" | "expired" | "foreign";

export class Certificates {
  readonly #directory: string;
  #ca: TestCa | null = null;
  #foreign: TestCa | null = null;

  constructor(directory: string) {
    this.#directory = directory;
  }

  directoryOf(name: string): string {
    return join(this.#directory, name);
  }

  async create(names: readonly string[]): Promise<void> {
    const period = { notBefore: new Date(Date.now() - DAY_MS), notAfter: new Date(Date.now() + DAY_MS) };
    this.#ca = await makeCa("chaos", period);
    this.#foreign = await makeCa("another CA", period);
    for (const name of names) await this.install(name, "good");
  }

  /** Writes a new certificate to the pod's TLS directory, and resolves with its fingerprint. */
  async install(name: string, certificateKind: CertificateKind): Promise<string> {
    if (this.#ca === null || this.#foreign === null) throw new Error("the CA has not been created yet");
    const issuer = certificateKind === "foreign" ? this.#foreign : this.#ca;
    const untilMs = certificateKind === "expired" ? -3 * HOUR_MS : 6 * HOUR_MS;
    const certificate: IssuedCertificate = await issue(issuer, {
      dnsNames: [`${name}.${SERVICE}`],
      notBefore: new Date(Date.now() - 6 * HOUR_MS),
      notAfter: new Date(Date.now() + untilMs),
    });
    await writeTlsDir(this.directoryOf(name), this.#ca, certificate);
    return new X509Certificate(certificate.certPem).fingerprint256;
  }
}
