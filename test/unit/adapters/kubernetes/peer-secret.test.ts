/** Tests the certificates that the chart's Job creates, and that a rotation never partitions the peers. */
import { X509Certificate } from "node:crypto";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { connectToKubernetes } from "../../../../src/adapters/kubernetes/api.ts";
import {
  ensurePeerSecret,
  type PeerSecretOptions,
  rotatePeerSecret,
} from "../../../../src/adapters/kubernetes/peer-secret.ts";
import { makePeerCertificate } from "../../../../src/adapters/kubernetes/x509.ts";
import { validateCertificate } from "../../../../src/adapters/transport/certificate.ts";
import { type KubernetesServer, startKubernetesServer } from "../../../support/kubernetes-server.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../../support/temporary-directory.ts";

const SERVICE = "app-peers.test.svc.cluster.local";
const PATH = "/api/v1/namespaces/test/secrets/app-peers-tls";
const TRACKING = "flagger.app/config-tracking";
const DAY_MS = 86_400_000;
const noWait = (): Promise<void> => Promise.resolve();
const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/gu;

/** The files that a pod has mounted. */
interface Files {
  readonly certificate: X509Certificate;
  readonly cas: readonly X509Certificate[];
}

const trusts = (pod: Files, other: Files): boolean =>
  pod.cas.some((ca) => other.certificate.checkIssued(ca) && other.certificate.verify(ca.publicKey));

describe("makePeerCertificate", () => {
  it("issues a client and server certificate for every pod of the service, from a new CA", async () => {
    const created = await makePeerCertificate(SERVICE);
    const [ca, certificate] = [new X509Certificate(created.ca), new X509Certificate(created.certificate)];
    for (const pod of ["app-0", "app-7d9c8b6f5-x2k4q"]) {
      expect(validateCertificate(certificate, pod, SERVICE)).toBeNull();
    }
    expect(validateCertificate(certificate, "app-0", `other.${SERVICE}`)).not.toBeNull();
    expect(certificate.keyUsage).toEqual(["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"]);
    expect([certificate.ca, ca.ca]).toEqual([false, true]);
    expect(certificate.verify(ca.publicKey)).toBe(true);
    expect(Date.parse(certificate.validTo)).toBeGreaterThan(Date.now() + 729 * DAY_MS);
    expect(Date.parse(certificate.validFrom)).toBeLessThan(Date.now() - 3_000_000);
    expect(created.key).not.toBe((await makePeerCertificate(SERVICE)).key);
  });
});

describe("peer Secret", () => {
  let directory: TemporaryDirectory;
  let server: KubernetesServer;
  let options: PeerSecretOptions;

  const mounted = (): Files => {
    const { data } = server.objects.get(PATH) as unknown as { readonly data: Readonly<Record<string, string>> };
    const text = (key: string): string => Buffer.from(data[key] ?? "", "base64").toString();
    const cas = (text("ca.crt").match(PEM) ?? []).map((pem) => new X509Certificate(pem));
    return { certificate: new X509Certificate(text("tls.crt")), cas };
  };

  beforeEach(async () => {
    directory = await createTemporaryDirectory();
    server = await startKubernetesServer(directory.path);
    for (const [name, value] of Object.entries(server.env)) vi.stubEnv(name, value);
    const api = await connectToKubernetes({ timeoutMs: 10_000, root: directory.path });
    options = { api, name: "app-peers-tls", service: SERVICE, log: () => undefined };
  });

  afterEach(async () => {
    vi.unstubAllEnvs();
    await server.close();
    await directory.remove();
  });

  it("is created if it is missing, and unchanged otherwise", async () => {
    await ensurePeerSecret(options, noWait);
    const created = server.objects.get(PATH);
    expect(created).toMatchObject({ type: "kubernetes.io/tls" });
    expect(trusts(mounted(), mounted())).toBe(true);
    // The CA's key is not stored.
    expect(Object.keys(created?.["data"] ?? {})).toEqual(["ca.crt", "tls.crt", "tls.key"]);
    await ensurePeerSecret(options, noWait);
    expect(server.objects.get(PATH)).toBe(created);
  });

  it("is exempt from Flagger's copying when it is created", async () => {
    await ensurePeerSecret(options, noWait);
    expect(server.objects.get(PATH)).toMatchObject({ metadata: { annotations: { [TRACKING]: "disabled" } } });
  });

  it.each([
    ["an earlier version created it", { [TRACKING]: null }, "disabled"],
    ["a user has set the annotation", { [TRACKING]: "disabled-by-user" }, "disabled-by-user"],
  ])("keeps its certificate and is exempt from Flagger's copying if %s", async (_, annotations, expected) => {
    await ensurePeerSecret(options, noWait);
    await options.api.patch(PATH, { metadata: { annotations } });
    const data = server.objects.get(PATH)?.["data"];
    await ensurePeerSecret(options, noWait);
    expect(server.objects.get(PATH)).toMatchObject({ metadata: { annotations: { [TRACKING]: expected } }, data });
    await rotatePeerSecret(options, noWait);
    expect(server.objects.get(PATH)).toMatchObject({ metadata: { annotations: { [TRACKING]: expected } } });
  });

  it("gets a new certificate when the service name changes", async () => {
    await ensurePeerSecret(options, noWait);
    const old = mounted();
    const service = "app-peers.test.svc.example.org";
    await ensurePeerSecret({ ...options, service }, noWait);
    expect(validateCertificate(mounted().certificate, "app-0", service)).toBeNull();
    expect(trusts(mounted(), old)).toBe(true);
  });

  it("is rotated immediately if its certificate expires before the next rotation", async () => {
    await ensurePeerSecret(options, noWait);
    const old = mounted();
    vi.spyOn(Date, "now").mockReturnValue(Date.now() + 529 * DAY_MS);
    await ensurePeerSecret(options, noWait);
    expect(mounted()).toEqual(old);
    vi.spyOn(Date, "now").mockReturnValue(Date.now() + 2 * DAY_MS);
    const steps: Files[] = [];
    await ensurePeerSecret(options, () => Promise.resolve(void steps.push(mounted())));
    vi.restoreAllMocks();
    expect(steps).toHaveLength(3);
    expect(trusts(mounted(), old)).toBe(false);
  });

  it.each([
    ["the rotation job", rotatePeerSecret],
    ["an upgrade", ensurePeerSecret],
  ])("gets a valid certificate from %s without a wait if its own has expired", async (_, renew) => {
    await ensurePeerSecret(options, noWait);
    const expired = mounted();
    const now = Date.now() + 731 * DAY_MS;
    vi.spyOn(Date, "now").mockReturnValue(now);
    const wait = vi.fn(noWait);
    await renew(options, wait);
    vi.restoreAllMocks();
    expect(wait).not.toHaveBeenCalled();
    expect(mounted().certificate.validToDate.getTime()).toBeGreaterThan(now);
    expect([trusts(mounted(), mounted()), trusts(mounted(), expired)]).toEqual([true, false]);
  });

  /** Rotates the Secret, and checks that pods in any two adjacent phases trust each other. */
  const rotate = async (interruptedAt: number | null = null): Promise<void> => {
    const seen = [mounted()];
    const done = rotatePeerSecret(options, async () => {
      seen.push(mounted());
      if (seen.length - 1 === interruptedAt) throw new Error("the node is gone");
    });
    if (interruptedAt === null) await done;
    else await expect(done).rejects.toThrow("the node is gone");
    expect(seen).toHaveLength((interruptedAt ?? 3) + 1);
    for (const [index, pod] of seen.entries()) {
      for (const other of seen.slice(Math.max(0, index - 1), index + 2)) expect(trusts(pod, other)).toBe(true);
    }
  };

  it.each([{ interruptions: [] }, { interruptions: [1] }, { interruptions: [2, 1, 2] }, { interruptions: [3] }])(
    "keeps mutual trust during a rotation and revokes the old certificate (interrupted at $interruptions)",
    async ({ interruptions }) => {
      await ensurePeerSecret(options, noWait);
      const stolen = mounted();
      for (const step of interruptions) await rotate(step);
      await rotate();
      expect(trusts(mounted(), stolen)).toBe(false);
      expect(mounted().cas).toHaveLength(1);
    },
  );

  it("aborts a rotation after a concurrent write", async () => {
    await ensurePeerSecret(options, noWait);
    const other = async (): Promise<void> => void (await options.api.patch(PATH, { metadata: { labels: { a: "b" } } }));
    await expect(rotatePeerSecret(options, other)).rejects.toMatchObject({ code: "kubernetes_conflict" });
    expect(trusts(mounted(), mounted())).toBe(true);
  });
});
