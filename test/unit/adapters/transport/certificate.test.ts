/** Tests the name check on peer certificates. tls.test.ts covers the same rules over real connections. */
import { X509Certificate } from "node:crypto";
import { beforeAll, describe, expect, it } from "vitest";
import { certifiedServiceOf, validateCertificate } from "../../../../src/adapters/transport/certificate.ts";
import { issue, makeCa, type TestCa } from "../../../support/ca.ts";
import { assertSafety } from "../../../support/violation.ts";

const SERVICE = "app.test.svc";

let ca: TestCa;
beforeAll(async () => {
  ca = await makeCa();
});

async function isAccepted(dnsNames: readonly string[], name: string, service = SERVICE): Promise<boolean> {
  const { certPem } = await issue(ca, { dnsNames });
  return validateCertificate(new X509Certificate(certPem), name, service) === null;
}

describe("validateCertificate", () => {
  it("rejects a missing certificate", () => {
    assertSafety(() =>
      expect(validateCertificate(undefined, "app-0", SERVICE)).toMatchObject({ code: "peer_certificate" }),
    );
  });

  it.each([
    [["app-0.app.test.svc"], "app-0", true],
    [["app-0.app.test.svc"], "app-1", false],
    [["app-0.app.test.svc"], "x.app-0", false],
    [["*.app.test.svc"], "app-1", true],
    [["*.app.test.svc"], "a.b", false],
    [["app-*.app.test.svc"], "app-1", false],
    [["a*.app.test.svc"], "app-1", false],
    [["app.test.svc"], "app-1", true],
    [["*.test.svc"], "app-1", false],
    [["*.*.test.svc"], "app-1", false],
    [["app-1"], "app-1", false],
    [["app-1.app.test.svc.evil.test"], "app-1", false],
  ])("with the names %j, accepts pod %s: %s", async (dnsNames, name, expected) => {
    const accepted = await isAccepted(dnsNames, name);
    assertSafety(() => expect(accepted).toBe(expected));
  });

  it("ignores a trailing dot in the service name", async () => {
    expect(await isAccepted(["*.app.test.svc"], "app-1", `${SERVICE}.`)).toBe(true);
    expect(await isAccepted([SERVICE], "app-1", `${SERVICE}.`)).toBe(true);
  });
});

describe("certifiedServiceOf", () => {
  it.each([
    [["app.prod.svc"], "app.prod.svc"],
    [["*.app.prod.svc"], "app.prod.svc"],
    [["app-0.app.prod.svc"], "app.prod.svc"],
    [["app.prod.svc", "*.app.test.svc"], SERVICE],
    [["other.prod.svc"], SERVICE],
    [["app.prod.svc.example.org"], SERVICE],
    [["*.prod.svc"], SERVICE],
  ])("of a pod whose certificate has the names %j is %s", async (dnsNames, expected) => {
    const { certPem } = await issue(ca, { dnsNames });
    assertSafety(() => expect(certifiedServiceOf(new X509Certificate(certPem), SERVICE)).toBe(expected));
  });
});
