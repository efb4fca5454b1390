/** Decides whether NetworkPolicies allow an IPv4 connection. Throws for a field that it does not implement. */
import { BlockList } from "node:net";
import * as v from "valibot";

type Labels = Readonly<Record<string, string>>;

export interface Endpoint {
  readonly address?: string;
  /** Undefined for an address outside the pod network. */
  readonly pod?: { readonly namespace: string; readonly labels: Labels };
}

export interface Connection {
  readonly from: Endpoint;
  readonly to: Endpoint;
  readonly protocol: string;
  readonly port: number;
}

const Selector = v.strictObject({ matchLabels: v.optional(v.record(v.string(), v.string()), {}) });
const Peer = v.strictObject({
  podSelector: v.optional(Selector),
  namespaceSelector: v.optional(Selector),
  ipBlock: v.optional(v.strictObject({ cidr: v.string() })),
});
const Rule = v.strictObject({
  from: v.optional(v.array(Peer), []),
  to: v.optional(v.array(Peer), []),
  ports: v.optional(v.array(v.strictObject({ protocol: v.string(), port: v.number() })), []),
});
const Policy = v.object({
  metadata: v.object({ namespace: v.string() }),
  spec: v.strictObject({
    podSelector: Selector,
    policyTypes: v.array(v.string()),
    ingress: v.optional(v.array(Rule), []),
    egress: v.optional(v.array(Rule), []),
  }),
});

export function denyAll(namespace: string): object {
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { name: "deny-all", namespace },
    spec: { podSelector: {}, policyTypes: ["Ingress", "Egress"] },
  };
}

function selects(selector: v.InferOutput<typeof Selector> | undefined, labels: Labels): boolean {
  return Object.entries(selector?.matchLabels ?? {}).every(([key, value]) => labels[key] === value);
}

function contains(cidr: string, address: string): boolean {
  const [network = "", prefix] = cidr.split("/");
  const block = new BlockList();
  block.addSubnet(network, Number(prefix));
  return block.check(address);
}

/** As under the strictest network plugins, an ipBlock matches no pod. */
function matches(peer: v.InferOutput<typeof Peer>, namespace: string, { address = "", pod }: Endpoint): boolean {
  if (peer.ipBlock !== undefined) return pod === undefined && contains(peer.ipBlock.cidr, address);
  if (pod === undefined || !selects(peer.podSelector, pod.labels)) return false;
  if (peer.namespaceSelector === undefined) return pod.namespace === namespace;
  return selects(peer.namespaceSelector, { "kubernetes.io/metadata.name": pod.namespace });
}

export function isAllowed(objects: readonly unknown[], { from, to, protocol, port }: Connection): boolean {
  const policies = v.parse(v.array(Policy), objects);

  const passes = (type: "Ingress" | "Egress", own: Endpoint, other: Endpoint): boolean => {
    const namespace = own.pod?.namespace ?? "";
    const isolating = policies
      .filter(({ spec }) => spec.policyTypes.includes(type))
      .filter(({ metadata, spec }) => matches(spec, metadata.namespace, own));
    if (isolating.length === 0) return true;

    return isolating
      .flatMap(({ spec }) => (type === "Ingress" ? spec.ingress : spec.egress))
      .filter(
        ({ ports }) => ports.length === 0 || ports.some((each) => each.protocol === protocol && each.port === port),
      )
      .map((rule) => (type === "Ingress" ? rule.from : rule.to))
      .some((peers) => peers.length === 0 || peers.some((peer) => matches(peer, namespace, other)));
  };

  return passes("Egress", from, to) && passes("Ingress", to, from);
}
