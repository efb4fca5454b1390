/**
 * Creates and rotates the Secret that holds the peer certificate of a group.
 *
 * Invariant: every pod trusts the CA of every certificate in use, even though pods can see a change minutes apart. A
 * rotation therefore has three phases: trust the new CA, switch to the new certificate, and remove the old CA. An
 * expired certificate is in no use, and is replaced at once.
 */
import { X509Certificate } from "node:crypto";
import type { V1Secret } from "@kubernetes/client-node";
import * as v from "valibot";
import { TenureError } from "../../base/errors.ts";
import type { Fields, KubernetesApi } from "./api.ts";
import { makePeerCertificate } from "./x509.ts";

/**
 * A stored certificate with less validity left is rotated immediately. It could expire before the next scheduled
 * renewal, which is up to 184 days away.
 */
export const CERTIFICATE_MIN_REMAINING_MS = 200 * 86_400_000;

const Base64 = v.pipe(
  v.string(),
  v.transform((text) => Buffer.from(text, "base64").toString()),
);
const SecretSchema = v.object({
  metadata: v.object({ resourceVersion: v.string(), annotations: v.optional(v.record(v.string(), v.string()), {}) }),
  data: v.object({ "ca.crt": Base64, "tls.crt": Base64 }),
} satisfies Fields<V1Secret>);
type Secret = v.InferOutput<typeof SecretSchema>;

/** Without this annotation, Flagger gives the serving pods a copy of the Secret, which misses a rotation. */
const FLAGGER_TRACKING = "flagger.app/config-tracking";
const ANNOTATIONS = { [FLAGGER_TRACKING]: "disabled" };

export interface PeerSecretOptions {
  readonly api: KubernetesApi;
  /** The name of the Secret, in this pod's namespace. */
  readonly name: string;
  /** The fully qualified name of the headless service, as in TENURE_SERVICE. */
  readonly service: string;
  readonly log: (text: string) => void;
}

/**
 * Ensures that the Secret exists, and that its certificate names the service and is valid until the next scheduled
 * rotation. `waitForPropagation` must resolve only when every pod has seen the last write.
 */
export async function ensurePeerSecret(
  options: PeerSecretOptions,
  waitForPropagation: () => Promise<void>,
): Promise<void> {
  const existing = await read(options);
  if (existing === null) return create(options);

  const current = new X509Certificate(existing.data["tls.crt"]);
  if (current.checkHost(options.service, { subject: "never" }) === undefined) {
    // Pods with different service names cannot connect to each other anyway, so a phased rotation would not help.
    const { ca, certificate, key } = await makePeerCertificate(options.service);
    await write(options, existing, { "ca.crt": ca + existing.data["ca.crt"], "tls.crt": certificate, "tls.key": key });
    return options.log(`Secret ${options.name} now has a certificate for ${options.service}`);
  }

  if (current.validToDate.getTime() - Date.now() < CERTIFICATE_MIN_REMAINING_MS) {
    options.log(`Secret ${options.name} exists, but its certificate expires on ${current.validTo}`);
    return rotatePeerSecret(options, waitForPropagation);
  }

  if (!isAnnotated(existing)) await write(options, existing, {});
  options.log(`Secret ${options.name} is up to date`);
}

/**
 * Issues a new certificate from a new CA, and removes all old CAs. If the rotation is interrupted, it is safe to run it
 * again from the start.
 */
export async function rotatePeerSecret(
  options: PeerSecretOptions,
  waitForPropagation: () => Promise<void>,
): Promise<void> {
  const existing = await read(options);
  if (existing === null) return create(options);
  const { ca, certificate, key } = await makePeerCertificate(options.service);

  if (new X509Certificate(existing.data["tls.crt"]).validToDate.getTime() < Date.now()) {
    // The peers cannot connect with an expired certificate, so a phased rotation would not help.
    await write(options, existing, { "ca.crt": ca, "tls.crt": certificate, "tls.key": key });
    return options.log("done: the expired certificate has been replaced");
  }

  options.log("1 of 3: adding the new CA to the trust bundle");
  let secret = await write(options, existing, { "ca.crt": ca + existing.data["ca.crt"] });
  await waitForPropagation();
  options.log("2 of 3: switching to the new certificate");
  secret = await write(options, secret, { "tls.crt": certificate, "tls.key": key });
  await waitForPropagation();
  options.log("3 of 3: removing the old CA from the trust bundle");
  await write(options, secret, { "ca.crt": ca });
  await waitForPropagation();
  options.log("done: old certificates are no longer accepted");
}

const isAnnotated = ({ metadata }: Secret): boolean => FLAGGER_TRACKING in metadata.annotations;

const pathOf = ({ api }: PeerSecretOptions): string => `/api/v1/namespaces/${api.namespace}/secrets`;

async function read(options: PeerSecretOptions): Promise<Secret | null> {
  try {
    return v.parse(SecretSchema, await options.api.get(`${pathOf(options)}/${options.name}`));
  } catch (error) {
    if (error instanceof TenureError && error.code === "kubernetes_not_found") return null;
    throw error;
  }
}

async function create(options: PeerSecretOptions): Promise<void> {
  const { ca, certificate, key } = await makePeerCertificate(options.service);
  await options.api.create<V1Secret>(pathOf(options), {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: options.name, annotations: ANNOTATIONS },
    type: "kubernetes.io/tls",
    data: encode({ "ca.crt": ca, "tls.crt": certificate, "tls.key": key }),
  });
  options.log(`Secret ${options.name} created`);
}

/** Fails with `kubernetes_conflict` if the Secret has changed since `existing` was read. */
async function write(options: PeerSecretOptions, existing: Secret, data: Record<string, string>): Promise<Secret> {
  const { resourceVersion } = existing.metadata;
  const metadata = { resourceVersion, ...(!isAnnotated(existing) && { annotations: ANNOTATIONS }) };
  const patch = { metadata, data: encode(data) } satisfies V1Secret;
  return v.parse(SecretSchema, await options.api.patch<V1Secret>(`${pathOf(options)}/${options.name}`, patch));
}

function encode(data: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(data).map(([key, text]) => [key, Buffer.from(text).toString("base64")]));
}
