/**
 * The entry point of the chart's certificate Job. It creates the Secret with the peer certificate, or rotates it with
 * `--rotate`. It is bundled separately so that sidecars do not load the X.509 library.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { connectToKubernetes } from "./adapters/kubernetes/api.ts";
import { ensurePeerSecret, rotatePeerSecret } from "./adapters/kubernetes/peer-secret.ts";
import { messageOf, TenureError } from "./base/errors.ts";

/** Time for a changed Secret to reach every pod. A kubelet needs up to two minutes. */
const SECRET_PROPAGATION_MS = 180_000;
const USAGE = "make-certificates.js --secret NAME --service SERVICE.NAMESPACE.svc.DOMAIN [--rotate]";

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: { secret: { type: "string" }, service: { type: "string" }, rotate: { type: "boolean", default: false } },
  });
  const { secret, service, rotate } = values;
  if (secret === undefined || service === undefined) throw new Error(USAGE);
  const api = await connectToKubernetes();
  const options = { api, name: secret, service, log: (text: string) => void process.stdout.write(`${text}\n`) };
  await (rotate ? rotatePeerSecret : ensurePeerSecret)(options, () => sleep(SECRET_PROPAGATION_MS));
}

// Kubernetes retries the Job after a non-zero exit code.
main().catch((error: unknown) => {
  process.stderr.write(`${error instanceof TenureError ? `${error.code}: ` : ""}${messageOf(error)}\n`);
  process.exitCode = 1;
});
