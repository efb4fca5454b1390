/**
 * Certificate faults. Certificates are validated only during the handshake, so the pod's connections are reset once it
 * has loaded an invalid certificate.
 */
import { TLS_RELOAD_INTERVAL_MS } from "../../src/adapters/transport/tls-files.ts";
import type { CertificateKind } from "./certificates.ts";
import type { Pod } from "./pod.ts";
import { type Executors, type Injection, type FaultContext } from "./executor.ts";
import { within } from "./wait.ts";

/** The sidecar's reload interval, plus a margin for a busy machine. */
const RELOAD_TIMEOUT_MS = TLS_RELOAD_INTERVAL_MS + 5_000;
const BREAK_MS = 150;
/** The maximum reconnect backoff is 1 s. */
const EFFECT_TIMEOUT_MS = 3_000;
const SLOW_POLL_MS = 200;
const FAULTS_LINE = 'tenure_faults_total{code="peer_certificate"}';

/** Waits until the pod presents this certificate on its peer port. Returns false if the pod stays unreachable. */
async function presents(pod: Pod, fingerprint: string): Promise<boolean> {
  return within(RELOAD_TIMEOUT_MS, async () => {
    const { peerAddress } = pod;
    if (peerAddress === null) return false;
    const presented = await pod.agent.certificate(peerAddress.host, peerAddress.port).catch(() => "");
    return presented === fingerprint;
  });
}

/** The number of handshakes that each pod rejected because of a certificate. A restart resets the counter. */
type Refusals = ReadonlyMap<Pod, { readonly starts: number; readonly count: number }>;

async function refusals({ testbed }: FaultContext): Promise<Refusals> {
  const counted = testbed.pods.map(async (pod) => {
    const count = (await pod.metric(FAULTS_LINE).catch(() => 0)) ?? 0;
    return [pod, { starts: pod.starts, count }] as const;
  });
  return new Map(await Promise.all(counted));
}

function refusedSince(before: Refusals, now: Refusals): number {
  return [...now].reduce((sum, [pod, { starts, count }]) => {
    const then = before.get(pod);
    return sum + count - (then?.starts === starts ? then.count : 0);
  }, 0);
}

async function rotate({ testbed, pod }: FaultContext): Promise<Injection> {
  const fingerprint = await testbed.certificates.install(pod.name, "good");
  const presented = await presents(pod, fingerprint);
  return { heal: () => Promise.resolve(presented ? "the new certificate is presented" : null) };
}

async function installInvalid(context: FaultContext, certificateKind: CertificateKind): Promise<Injection> {
  const { testbed, pod } = context;
  const before = await refusals(context);
  const presented = await presents(pod, await testbed.certificates.install(pod.name, certificateKind));
  await testbed.breakConnections(pod, BREAK_MS);
  const refusedNow = async (): Promise<number> => refusedSince(before, await refusals(context));
  await within(EFFECT_TIMEOUT_MS, async () => (await refusedNow()) > 0, SLOW_POLL_MS);
  const heal = async (): Promise<string | null> => {
    const refused = await refusedNow();
    await presents(pod, await testbed.certificates.install(pod.name, "good"));
    return presented && refused > 0 ? `${refused} handshakes rejected` : null;
  };
  return { impaired: [pod], heal };
}

export const CERTIFICATE_FAULTS: Executors = {
  "certificate-rotated": rotate,
  "certificate-expired": (context) => installInvalid(context, "expired"),
  "certificate-foreign": (context) => installInvalid(context, "foreign"),
};
