/** Tests which Service a pod uses if its settings or its certificate name another namespace than its own. */
import { describe, expect, it } from "vitest";
import { NamespaceDiscovery } from "../../../../src/adapters/discovery/namespace-discovery.ts";

const [OWN, OTHER] = ["app.own.svc.cluster.local", "app.other.svc.cluster.local"];

/** The pod has the host "self". Returns its discovery, and the names that it has looked up. */
function create(
  listed: Readonly<Record<string, readonly string[]>>,
  service = OTHER,
  namespace: string | null = "own",
) {
  const lookups: string[] = [];
  const discovery = new NamespaceDiscovery({
    service,
    namespace,
    certifiedService: () => service,
    host: () => "self",
    createDiscovery: (name) => ({
      addresses: () => {
        lookups.push(name);
        return Promise.resolve((listed[name] ?? []).map((host) => ({ host, port: 7400 })));
      },
      close: () => undefined,
    }),
  });
  return { discovery, lookups };
}

describe("NamespaceDiscovery", () => {
  it.each([
    ["its own Service", { [OWN]: ["self", "peer"], [OTHER]: ["original"] }, ["self", "peer"]],
    ["its own Service before that lists it", { [OTHER]: ["original"] }, []],
    ["the configured Service if only that lists it", { [OWN]: ["stranger"], [OTHER]: ["self"] }, ["self"]],
  ])("uses %s", async (_, listed, expected) => {
    expect((await create(listed).discovery.addresses()).map(({ host }) => host)).toEqual(expected);
  });

  it("recognizes the original's pods with one lookup for each round of probes", async () => {
    const { discovery, lookups } = create({ [OTHER]: ["original"] });
    const round = ["original", "peer"].map((host) => discovery.isOfOriginal({ host, port: 7400 }));
    expect(await Promise.all(round)).toEqual([true, false]);
    expect(lookups).toEqual([OTHER]);
  });

  it.each([
    ["the Service is in its namespace", OWN, "own"],
    ["it uses no Kubernetes Lease", OTHER, null],
    ["the name is not that of a Kubernetes Service", "peers.example.org", "own"],
  ])("looks up only the configured name if %s", async (_, service, namespace) => {
    const { discovery, lookups } = create({ [service]: ["peer"] }, service, namespace);
    expect(await discovery.addresses()).toEqual([{ host: "peer", port: 7400 }]);
    expect(await discovery.isOfOriginal({ host: "peer", port: 7400 })).toBe(false);
    expect(lookups).toEqual([service]);
  });
});
