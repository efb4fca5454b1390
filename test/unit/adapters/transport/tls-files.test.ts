/** Tests validating and reloading the files in TENURE_TLS_DIR. */
import { createPrivateKey } from "node:crypto";
import { mkdtemp, rm, unlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { TenureError } from "../../../../src/base/errors.ts";
import { TlsFiles, type TlsMaterial } from "../../../../src/adapters/transport/tls-files.ts";
import { issue, makeCa, writeTlsDir, type IssuedCertificate, type TestCa } from "../../../support/ca.ts";
import { costlyChain } from "../../../support/costly-chain.ts";

const NAMES = { dnsNames: ["app-0.app.test"] };

let ca: TestCa;
let certificate: IssuedCertificate;
let other: IssuedCertificate;
let dir: string;

beforeAll(async () => {
  ca = await makeCa();
  certificate = await issue(ca, NAMES);
  other = await issue(ca, NAMES);
});
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tenure-tls-"));
  await writeTlsDir(dir, ca, certificate);
});
afterEach(async () => {
  await rm(dir, { recursive: true });
});

/** Loads the current files and returns the error. */
function loadError(): TenureError {
  try {
    void new TlsFiles(dir);
  } catch (error) {
    if (error instanceof TenureError) return error;
  }
  throw new Error("expected a TenureError");
}

describe("TlsFiles names the unusable file when", () => {
  const empty = "";
  const garbage = "no PEM at all\n";
  const broken = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";

  it.each([
    ["tls.crt", "is empty", empty, "tls.crt contains no certificate"],
    ["tls.crt", "is not PEM", garbage, "tls.crt contains no certificate"],
    ["tls.crt", "is corrupt", broken, "tls.crt contains an invalid certificate"],
    ["tls.key", "is empty", empty, "tls.key contains no private key"],
    ["tls.key", "is not PEM", garbage, "tls.key contains no private key"],
    ["ca.crt", "is empty", empty, "ca.crt contains no certificate"],
    ["ca.crt", "is not PEM", garbage, "ca.crt contains no certificate"],
    ["ca.crt", "is corrupt", broken, "ca.crt contains an invalid certificate"],
  ])("%s %s", async (file, _what, text, expected) => {
    await writeFile(join(dir, file), text);
    const { code, message } = loadError();
    expect(code).toBe("tls_unusable");
    expect(message).toContain(join(dir, expected));
  });

  it.each(["tls.crt", "tls.key", "ca.crt"])("%s is missing", async (file) => {
    await unlink(join(dir, file));
    const { code, message } = loadError();
    expect(code).toBe("tls_unusable");
    expect(message).toBe(`${join(dir, file)} cannot be read (ENOENT)`);
  });

  it("the key belongs to another certificate", async () => {
    await writeFile(join(dir, "tls.key"), other.keyPem);
    expect(loadError().message).toBe(`${join(dir, "tls.key")} does not match any certificate in tls.crt`);
  });

  it("the key has a passphrase, in either format", async () => {
    const cipher = { cipher: "aes-256-cbc", passphrase: "secret", format: "pem" } as const;
    const [modern, old] = [createPrivateKey(certificate.keyPem), createPrivateKey(certificate.keyPem)];
    for (const pem of [modern.export({ type: "pkcs8", ...cipher }), old.export({ type: "sec1", ...cipher })]) {
      await writeFile(join(dir, "tls.key"), pem);
      expect(loadError().message).toBe(`${join(dir, "tls.key")} has a passphrase: store the key without one`);
    }
  });

  it("the chain exceeds the size that peers accept", async () => {
    const { certPem, keyPem } = costlyChain(5);
    await writeTlsDir(dir, ca, { certPem, keyPem });
    expect(loadError().message).toMatch(/tls\.crt contains \d+ bytes .*: omit the root certificate$/);
  });

  it("one certificate in a bundle is corrupt", async () => {
    await writeFile(join(dir, "ca.crt"), `${ca.certPem}\n${broken}`);
    expect(loadError().message).toContain("ca.crt contains an invalid certificate");
  });
});

describe("TlsFiles", () => {
  /** Reloads once and returns the outcome. */
  function reload(files: TlsFiles): string {
    let result = "same";
    files.reload(
      () => (result = "changed"),
      (error) => (result = error.code),
    );
    return result;
  }

  it("exposes the certificate's expiry", async () => {
    const notAfter = new Date(Math.ceil(Date.now() / 1_000) * 1_000 + 7_200_000);
    await writeTlsDir(dir, ca, await issue(ca, { ...NAMES, notAfter }));
    expect(new TlsFiles(dir).material.notAfterMs).toBe(notAfter.getTime());
  });

  it("trusts every CA in a bundle", async () => {
    const second = await makeCa();
    await writeTlsDir(dir, [ca, second], certificate);
    expect(new TlsFiles(dir).material.options.ca).toHaveLength(2);
  });

  it("reloads atomically, and reports an error only if it persists", async () => {
    const files = new TlsFiles(dir);
    const first: TlsMaterial = files.material;
    expect(reload(files)).toBe("same");
    await writeFile(join(dir, "tls.crt"), other.certPem);
    // The first failure is not reported, because the files may be in the middle of an update.
    expect(reload(files)).toBe("same");
    expect(reload(files)).toBe("tls_unusable");
    expect(files.material).toBe(first);
    await writeFile(join(dir, "tls.key"), other.keyPem);
    expect(reload(files)).toBe("changed");
    expect(files.material).not.toBe(first);
    expect(files.material.options.cert).toContain(other.certPem);
    expect(reload(files)).toBe("same");
  });
});
