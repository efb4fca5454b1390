/** The page on certificates, with cert-manager's own controllers. Its webhook does not run. */
import { X509Certificate } from "node:crypto";
import { beforeAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { toolSkipReason } from "../../scripts/tools.ts";
import { Group } from "../cluster/support/group.ts";
import { faultSkipReason, type Namespace, TIMEOUT_FLAG } from "../cluster/support/kubernetes.ts";
import { blockOf } from "../cluster/support/pages.ts";
import { recipe } from "../support/chart/recipes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { installDefinitions, startComponent, until } from "./support/components.ts";

const PAGE = "docs/install/certificates.md";
const MEMBERS = "--selector=tenure/group=app";
const KINDS = "secrets,certificates,certificaterequests,issuers,leases,roles,rolebindings";

const reason = faultSkipReason() ?? toolSkipReason("cert-manager");

/** The group of these tests is named `app`. */
const commandsOf = (name: string, page: string): string => recipe(name, page).replace(/^group=.*/mu, "group=app");

async function certificateOf(namespace: Namespace, file: "tls" | "ca"): Promise<X509Certificate> {
  const data = await namespace.kubectl("get", "secret", "app-peers-tls", `-o=jsonpath={.data.${file}\\.crt}`);
  return new X509Certificate(atob(data));
}

/** Returns the value of a metric in each sidecar. */
async function scrape(namespace: Namespace, metric: string): Promise<readonly number[]> {
  const addresses = await namespace.kubectl("get", "pods", MEMBERS, "-o=jsonpath={.items[*].status.podIP}");
  const pages = addresses.split(" ").map(async (address) => (await fetch(`http://${address}:9464/metrics`)).text());
  return (await Promise.all(pages)).map((text) => Number(new RegExp(`^${metric} (\\S+)`, "mu").exec(text)?.[1]));
}

/** Waits until all three sidecars are connected, with certificates that expire after this one. */
const untilReplaced = (namespace: Namespace, old: X509Certificate): Promise<void> =>
  until(async () => {
    const expiries = await scrape(namespace, "tenure_certificate_expiry_timestamp_seconds");
    expect(Math.min(...expiries) * 1_000).toBeGreaterThan(old.validToDate.getTime());
    expect(await scrape(namespace, "tenure_voters_connected")).toEqual([3, 3, 3]);
  });

/** Creates a CA issuer, as the user of `issuerRef` has one. */
async function createIssuer(namespace: Namespace, name: string): Promise<void> {
  const apiVersion = "cert-manager.io/v1";
  const spec = { isCA: true, commonName: name, secretName: name, issuerRef: { name: "self-signed" } };
  await namespace.create({ apiVersion, kind: "Issuer", metadata: { name: "self-signed" }, spec: { selfSigned: {} } });
  await namespace.create({ apiVersion, kind: "Certificate", metadata: { name }, spec });
  await namespace.create({ apiVersion, kind: "Issuer", metadata: { name }, spec: { ca: { secretName: name } } });
}

describe.skipIf(reason !== null).concurrent(`cert-manager${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();

  async function prepare(name: string): Promise<Group> {
    const group = await Group.prepare(`tenure-${name}`);
    defer(() => group.checkAndRemove());
    return group;
  }

  async function install(group: Group, ...values: readonly string[]): Promise<void> {
    await group.install("Deployment", "--set=lease.duration=5s", ...values, "--wait", TIMEOUT_FLAG);
    await until(async () => expect(await scrape(group.namespace, "tenure_voters_connected")).toEqual([3, 3, 3]));
  }

  beforeAll(async () => {
    await installDefinitions("cert-manager");
    startComponent(defer, "cert-manager", []);
  });

  it("issues a certificate from the user's issuer, and renews it without a change of leader", async () => {
    const { tls } = parse(blockOf(PAGE, /mode: cert-manager/u)) as {
      tls: { certManager: { issuerRef: { name: string } } };
    };
    const group = await prepare("renewal");
    await createIssuer(group.namespace, tls.certManager.issuerRef.name);
    // cert-manager's shortest duration, with a renewal after each minute.
    const timing = "--set=tls.certManager.duration=1h,tls.certManager.renewBefore=59m";
    await install(group, `--set-json=tls=${JSON.stringify(tls)}`, timing);
    const leader = await group.nextHolder(null);
    const first = await certificateOf(group.namespace, "tls");
    expect(first.issuer).toBe(`CN=${tls.certManager.issuerRef.name}`);

    await untilReplaced(group.namespace, first);

    expect(await group.nextHolder(null)).toMatchObject({ name: leader.name, token: leader.token });
    expect(await group.namespace.get(leader.name, "/leader")).toMatchObject({ isLeader: true, token: leader.token });
  });

  it("replaces the chart's CA with the documented commands, and leaves no key after the removal", async () => {
    const group = await prepare("new-ca");
    const { namespace } = group;
    await install(group, "--set=tls.mode=cert-manager");
    const first = await certificateOf(namespace, "tls");

    await namespace.shell(commandsOf("replace-ca", PAGE));
    await untilReplaced(namespace, first);

    const { publicKey } = await certificateOf(namespace, "ca");
    expect(first.verify(publicKey), "the old certificate is still trusted").toBe(false);
    expect((await certificateOf(namespace, "tls")).verify(publicKey)).toBe(true);
    await until(async () => expect(await scrape(namespace, "tenure_is_leader")).toContain(1));

    await namespace.helm("uninstall", "app");
    await until(async () => expect(await namespace.kubectl("get", "pods", MEMBERS, "-o=name")).toBe(""));
    await namespace.shell(commandsOf("clean", "charts/tenure/README.md"));
    expect(await namespace.kubectl("get", KINDS, "-o=name")).toBe("");
  });
});
