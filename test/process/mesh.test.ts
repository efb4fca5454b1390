/**
 * Pods whose connections a service mesh captures, by the rules that its init container writes, while its proxy does not
 * run yet: the values on docs/install/service-mesh.md let the sidecars find each other.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { SERVICE } from "../support/local-group.ts";
import { MAIN, Sidecar } from "../support/sidecar.ts";
import { missingMeans } from "../chaos/means.ts";
import type { Host } from "../chaos/network.ts";
import { openWorkshop } from "../chaos/room.ts";
import { run } from "../chaos/shell.ts";
import { waitFor } from "../support/timeout.ts";
import { retryTimeouts } from "../support/safety.ts";

retryTimeouts();

const PAGE = readFileSync(join(import.meta.dirname, "..", "..", "docs", "install", "service-mesh.md"), "utf8");
const NAMES = ["app-0", "app-1", "app-2"];
const PEER_PORT = 7400;
const missing = missingMeans(`mesh${process.pid}`, false).get("namespaces") ?? null;

interface Values {
  readonly sidecar: { readonly securityContext: { readonly runAsUser: number } };
  readonly workload: { readonly podAnnotations: Readonly<Record<string, string>> };
}

/** The part of the page about this mesh. */
function valuesFor(mesh: string): { readonly user: number; readonly ports: string } {
  const block = new RegExp(`^## ${mesh}\n\n\`\`\`yaml\n(?<yaml>[^]*?)^\`\`\``, "mu").exec(PAGE)?.groups?.["yaml"] ?? "";
  const { sidecar, workload } = parse(block) as Values;
  return { user: sidecar.securityContext.runAsUser, ports: Object.values(workload.podAnnotations).join(",") };
}

/** Nobody listens at the ports that lead to the proxy. Connections of the proxy's user get out. */
const rulesFor = ({ user, ports }: { readonly user: number; readonly ports: string }): string => `
add table ip mesh
add chain ip mesh in { type nat hook prerouting priority -100 ; }
add rule ip mesh in iifname != "lo" tcp dport != { ${ports} } counter redirect to :15006
add chain ip mesh out { type nat hook output priority -100 ; }
add rule ip mesh out oifname != "lo" meta l4proto tcp meta skuid != ${user} counter redirect to :15001
`;

async function startDns(host: Host, peers: readonly Host[]): Promise<string> {
  const records = JSON.stringify(peers.map(({ name, address }) => ({ name, host: address, port: PEER_PORT })));
  const script = join(import.meta.dirname, "support", "mesh-dns.ts");
  const [program, ...args] = [...host.enter, process.execPath, script, SERVICE, records];
  const child = spawn(program, args, { stdio: ["pipe", "pipe", "inherit"] });
  onTestFinished(async () => {
    const ended = once(child, "close");
    child.stdin.end();
    await ended;
  });
  return String((await once(child.stdout, "data"))[0]).trim();
}

interface Group {
  readonly sidecars: readonly Sidecar[];
  /** How many the first one sees. */
  members(): Promise<number>;
}

/** Three sidecars that run as this user. */
async function startGroup(mesh: string, user: number): Promise<Group> {
  const { network, directory, close } = await openWorkshop(NAMES);
  onTestFinished(close);
  chmodSync(directory, 0o777);
  const [first] = network.hosts;
  const sidecars: Sidecar[] = [];
  for (const host of network.hosts) {
    await run([...host.enter, "nft", "-f", "-"], rulesFor(valuesFor(mesh)));
    const data = join(directory, host.name);
    mkdirSync(data);
    const env = {
      TENURE_NAME: host.name,
      TENURE_SERVICE: SERVICE,
      TENURE_GROUP_LEASE: `file:${join(directory, "group")}`,
      TENURE_DATA_DIR: data,
      TENURE_DNS_SERVER: await startDns(host, network.hosts),
      TENURE_PEER_HOST: host.address,
      TENURE_PEER_PORT: String(PEER_PORT),
      TENURE_HTTP_PORT: "4040",
      TENURE_INSECURE_PEERS: "true",
    };
    // It may read what only root can: the program lies in a home directory.
    const rights = ["--inh-caps=+dac_override", "--ambient-caps=+dac_override"];
    const sidecar = new Sidecar(host.name, env, [...host.enter, "setpriv", `--reuid=${user}`, ...rights]);
    onTestFinished(() => sidecar.stop());
    await sidecar.listening();
    sidecars.push(sidecar);
  }
  const members = async (): Promise<number> => {
    const status = await run([...(first?.enter ?? []), process.execPath, MAIN, "status"]);
    return status.match(/^app-\d .* voter /gmu)?.length ?? 0;
  };
  return { sidecars, members };
}

describe.skipIf(missing !== null)(`captured connections${missing === null ? "" : ` (${missing})`}`, () => {
  it.each(["Istio", "Linkerd"])("do not keep a group from forming with the values for %s", async (mesh) => {
    const { members } = await startGroup(mesh, valuesFor(mesh).user);
    await waitFor(async () => expect(await members()).toBe(NAMES.length), 60_000, 500);
  });

  it("do so with the usual user, whose connections lead to a proxy that waits", async () => {
    const { sidecars, members } = await startGroup("Istio", 65_532);
    await sidecars.at(-1)?.logged(({ code }) => code === "peer_unreachable");
    expect(await members()).toBe(1);
  });
});
