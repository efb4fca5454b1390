/** Tests how the chart provisions peer certificates in each TLS mode. */
import { describe, expect, it } from "vitest";
import { at, environmentOf, type KubeObject, needs, podSpecOf, render, sidecarOf } from "../support/chart/helm.ts";

const SERVICE = "app-peers.default.svc.cluster.local";

/** The pod spec of a Job or CronJob. */
function jobSpecOf(object: KubeObject): unknown {
  const template = object.kind === "CronJob" ? at(object, "spec", "jobTemplate", "spec") : at(object, "spec");
  return at(template, "template", "spec");
}

describe("chart-managed certificates", () => {
  needs("helm");

  it("are created by a Job, rotated by a CronJob, and not part of the release", () => {
    const rendering = render();
    expect(rendering.all("Secret")).toEqual([]);
    const job = jobSpecOf(rendering.get("Job"));
    const args = ["--secret=app-peers-tls", `--service=${SERVICE}`];
    expect(at(job, "containers", 0)).toMatchObject({ command: ["node", "/app/dist/make-certificates.js"], args });
    const container = at(job, "containers", 0);
    expect(jobSpecOf(rendering.get("CronJob"))).toEqual({
      ...(job as object),
      containers: [{ ...(container as object), args: [...args, "--rotate"] }],
    });
    expect(at(container, "image")).toBe(at(sidecarOf(rendering.get("StatefulSet")), "image"));
  });

  it("are created by a Job whose name changes with its immutable pod template", () => {
    const nameOf = (values: object): string => render({ values }).get("Job").metadata.name;
    expect(nameOf({ replicas: 5 })).toBe(nameOf({}));
    for (const values of [{ image: { tag: "2" } }, { service: { name: "other" } }]) {
      expect(nameOf(values)).not.toBe(nameOf({}));
    }
    const long = render({ release: "a".repeat(53) });
    expect(long.get("Job").metadata.name.length).toBeLessThanOrEqual(63);
    expect(long.get("CronJob").metadata.name.length).toBeLessThanOrEqual(52);
  });

  it("are created by a service account that no other pod uses", () => {
    const rendering = render();
    const accountOf = (spec: unknown): unknown => at(spec, "serviceAccountName");
    const account = rendering.get("ServiceAccount", "app-certs").metadata.name;
    expect([rendering.get("Job"), rendering.get("CronJob")].map((one) => accountOf(jobSpecOf(one)))).toEqual([
      account,
      account,
    ]);
    for (const one of [rendering.get("StatefulSet"), rendering.get("Pod")]) {
      expect(accountOf(podSpecOf(one))).not.toBe(account);
    }
    expect(at(rendering.get("RoleBinding", "app-certs"), "subjects")).toEqual([
      { kind: "ServiceAccount", name: account, namespace: "default" },
    ]);
  });

  it("are rotated on different days for different releases", () => {
    const days = ["a", "b", "c"].map((release) => at(render({ release }).get("CronJob"), "spec", "schedule"));
    for (const day of days) expect(day).toMatch(/^0 3 (?:[1-9]|1\d|2[0-8]) 1,7 \*$/u);
    expect(new Set(days).size).toBeGreaterThan(1);
  });

  it("are mounted at TENURE_TLS_DIR", () => {
    const set = render().get("StatefulSet");
    expect(at(podSpecOf(set), "volumes", 2)).toEqual({
      name: "tenure-tls",
      secret: { secretName: "app-peers-tls" },
    });
    expect(at(sidecarOf(set), "volumeMounts", 2)).toEqual({
      name: "tenure-tls",
      mountPath: environmentOf(set, "a-0")["TENURE_TLS_DIR"],
      readOnly: true,
    });
  });
});

describe("tls.mode", () => {
  needs("helm");

  it("cert-manager creates a dedicated CA for the group", () => {
    const rendering = render({ values: { tls: { mode: "cert-manager" } } });
    const ca = rendering.get("Certificate", "app-peers-issuer");
    expect(at(ca, "spec")).toMatchObject({ isCA: true, privateKey: { rotationPolicy: "Never" } });
    expect(at(rendering.get("Issuer", "app-peers"), "spec", "ca", "secretName")).toBe(at(ca, "spec", "secretName"));
    expect(at(ca, "spec", "issuerRef", "name")).toBe(rendering.get("Issuer", "app-peers-root").metadata.name);
    expect(at(rendering.get("Certificate", "app-peers"), "spec")).toMatchObject({
      secretName: "app-peers-tls",
      dnsNames: [SERVICE, `*.${SERVICE}`],
      usages: ["digital signature", "server auth", "client auth"],
      issuerRef: { name: "app-peers", kind: "Issuer", group: "cert-manager.io" },
    });
  });

  it("cert-manager can use an existing issuer", () => {
    const issuerRef = { name: "corporate", kind: "ClusterIssuer" };
    const rendering = render({ values: { tls: { mode: "cert-manager", certManager: { issuerRef } } } });
    expect(rendering.all("Issuer")).toEqual([]);
    expect(rendering.all("Job")).toEqual([]);
    expect(at(rendering.get("Certificate"), "spec", "issuerRef")).toEqual({ ...issuerRef, group: "cert-manager.io" });
  });

  it("secret mounts the given Secret and creates no certificates", () => {
    const rendering = render({ values: { tls: { mode: "secret", secretName: "mine" } } });
    expect(rendering.objects.filter(({ kind }) => /Secret|Certificate|Issuer|Job/u.test(kind))).toEqual([]);
    expect(at(podSpecOf(rendering.get("StatefulSet")), "volumes", 2, "secret", "secretName")).toBe("mine");
  });

  it("none sets TENURE_INSECURE_PEERS and mounts no certificates", () => {
    const rendering = render({ values: { tls: { mode: "none" } } });
    const environment = environmentOf(rendering.get("StatefulSet"), "a-0");
    expect(environment).toMatchObject({ TENURE_INSECURE_PEERS: "true" });
    expect(environment).not.toHaveProperty("TENURE_TLS_DIR");
    expect(rendering.text).not.toContain("tenure-tls");
  });
});
