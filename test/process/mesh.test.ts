/**
 * Simulates a service mesh whose init container has installed its redirect rules but whose proxy is not running yet.
 * The values in docs/install/certificates.md must let the sidecars connect to each other.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { SERVICE } from "../support/local-group.ts";
import { meshRow } from "../support/mesh-table.ts";
import { MAIN, Sidecar } from "../support/sidecar.ts";
import { missingCapabilities } from "../chaos/capabilities.ts";
import type { Host } from "../chaos/network.ts";
import { openNetworkSandbox } from "../chaos/sandbox.ts";
import { run } from "../chaos/shell.ts";
import { WAIT_TIMEOUT_MS, waitFor } from "../support/timeout.ts";

const NAMES = ["app-0", "app-1", "app-2"];
const PEER_PORT = 7400;
const missing = missingCapabilities(`mesh${process.pid}`, false).get("namespaces") ?? null;

const ROWS: Readonly<Record<string, string>> = {
  Istio: "Istio before 1.24",
  Linkerd: "Linkerd 2.15 to 2.19, or with the policy `all-authenticated`",
};

function valuesFor(mesh: string): { readonly user: number; readonly ports: string } {
  const { values, annotations } = meshRow(ROWS[mesh] ?? mesh);
  const ports = Object.entries(annotations).find(([key]) => /inbound-?ports/iu.test(key))?.[1] ?? "";
  return { user: Number(/runAsUser=(\d+)/u.exec(values.join(","))?.[1]), ports };
}

/** Redirects traffic to proxy ports on which nothing listens. Connections of the proxy's user are exempt. */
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
  /** Returns the number of voters that the first sidecar reports. */
  members(): Promise<number>;
}

/** Starts three sidecars that run as this user. */
async function startGroup(mesh: string, user: number): Promise<Group> {
  const { network, directory, close } = await openNetworkSandbox(NAMES);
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
    // Grant root's file access, because the bundle may be in a home directory.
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

describe.skipIf(missing !== null)(
  `the redirect rules of a service mesh${missing === null ? "" : ` (${missing})`}`,
  () => {
    it.each(["Istio", "Linkerd"])("let a group form with the documented values for %s", async (mesh) => {
      const { members } = await startGroup(mesh, valuesFor(mesh).user);
      await waitFor(async () => expect(await members()).toBe(NAMES.length), WAIT_TIMEOUT_MS, 500);
    });

    it("prevent a group from forming with the default user, whose connections are redirected", async () => {
      const { sidecars, members } = await startGroup("Istio", 65_532);
      await sidecars.at(-1)?.logged(({ code }) => code === "peer_unreachable");
      expect(await members()).toBe(1);
    });
  },
);
