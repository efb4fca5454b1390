/** Finds pods that request a service mesh. The manifests show neither its version nor a request by the namespace. */
import type { Report } from "./report.ts";
import { labelsOf, type Workload } from "./workload.ts";

const PAGE = "docs/install/certificates.md#service-meshes";
/** Linkerd has renamed its annotation for a native proxy as the feature has matured. */
const LINKERD_PREFIXES = ["config.linkerd.io", "config.beta.linkerd.io", "config.alpha.linkerd.io"];

export function checkMesh(workload: Workload, report: Report): void {
  const metadata = { ...workload.pod.metadata?.annotations, ...labelsOf(workload) };
  const has = (key: string, value: string): boolean => metadata[key] === value;
  const warn = (message: string): void => report.found("service-mesh", workload.title, `${message} See ${PAGE}.`);

  const istio = metadata["sidecar.istio.io/inject"];
  const usesIstio = istio === undefined ? "istio.io/rev" in metadata : istio === "true";
  const startsUnderIstio =
    has("sidecar.istio.io/nativeSidecar", "true") || has("sidecar.istio.io/rewriteAppHTTPProbers", "false");
  if (usesIstio && !startsUnderIstio) {
    warn(
      "The pod requests Istio. It stays in Init if the proxy is a regular container, " +
        "which is the default before Istio 1.27 or Kubernetes 1.33.",
    );
  }

  const usesLinkerd = has("linkerd.io/inject", "enabled") || has("linkerd.io/inject", "ingress");
  const stopsUnderLinkerd =
    LINKERD_PREFIXES.some((prefix) => has(`${prefix}/proxy-enable-native-sidecar`, "true")) ||
    /\b7400\b/u.test(String(metadata["config.linkerd.io/skip-inbound-ports"]));
  if (usesLinkerd && !stopsUnderLinkerd) {
    warn(
      "The pod requests Linkerd. The last pod cannot release the group if the proxy is a regular container, " +
        "which is the default before Linkerd 2.20.",
    );
  }
}
