/**
 * Hosts in network namespaces, connected by a bridge. Creating them requires root.
 *
 * Each fault is a separate nftables table with counters, and deleting the table heals the fault. Delays and reordering
 * are implemented in agent.ts.
 */
import { run } from "./shell.ts";

export interface Host {
  readonly name: string;
  /** The IP address at which peers reach the host. */
  readonly address: string;
  /** The command prefix that runs a process on the host. */
  readonly enter: readonly string[];
}

/** An nftables rule without its counter, which is added when the rule is installed. */
interface Rule {
  readonly matches: string;
  readonly verdict: "drop" | "reject with tcp reset";
}

const SUBNET = "10.77.0";
const FIRST = 10;

export class Network {
  readonly #run: string;
  readonly #bridge: string;
  readonly hosts: readonly Host[];
  #tables = 0;

  private constructor(runName: string, names: readonly string[]) {
    this.#run = runName;
    this.#bridge = `${runName}b`;
    this.hosts = names.map((name, ordinal) => ({
      name,
      address: `${SUBNET}.${FIRST + ordinal}`,
      enter: enterPrefix(`${runName}n${ordinal}`),
    }));
  }

  static async create(runName: string, names: readonly string[]): Promise<Network> {
    const network = new Network(runName, names);
    await network.#build();
    return network;
  }

  /** Drops the packets on the bridge that satisfy any of `matches`. Build them with `from` and `to`. */
  async cut(matches: readonly string[]): Promise<Cut> {
    const rules = matches.map((match) => ({ matches: match, verdict: "drop" as const }));
    return this.#table(enterPrefix(this.#bridge), "bridge", ["forward"], rules);
  }

  /** Resets every TCP connection of a host until the fault is healed. */
  async reset(host: Host): Promise<Cut> {
    // Exempt RST packets, so that the resets that these rules generate are delivered.
    const matches = 'iifname != "lo" oifname != "lo" meta l4proto tcp tcp flags & rst == 0';
    const chains = ["input", "output"];
    return this.#table(host.enter, "inet", chains, [{ matches, verdict: "reject with tcp reset" }]);
  }

  async setLink(host: Host, up: boolean): Promise<void> {
    const port = this.#port(host);
    await run(["ip", "-n", this.#bridge, "link", "set", port, up ? "up" : "down"]);
  }

  /** Whether the link is operationally up, not just administratively enabled. */
  async isLinkUp(host: Host): Promise<boolean> {
    const text = await run([...enterPrefix(this.#bridge), "ip", "-j", "link", "show", this.#port(host)]);
    return text.includes('"operstate":"UP"');
  }

  /** Returns a match for `cut` that selects the packets from this host. */
  from(host: Host): string {
    return `iifname "${this.#port(host)}"`;
  }

  to(host: Host): string {
    return `oifname "${this.#port(host)}"`;
  }

  #port({ name }: Host): string {
    return `p${this.hosts.findIndex((host) => host.name === name)}`;
  }

  async #build(): Promise<void> {
    await run(["ip", "netns", "add", this.#bridge]);
    await run(["ip", "-n", this.#bridge, "link", "add", "br0", "type", "bridge"]);
    await run(["ip", "-n", this.#bridge, "link", "set", "br0", "up"]);
    for (const [ordinal, host] of this.hosts.entries()) {
      const namespace = `${this.#run}n${ordinal}`;
      const port = this.#port(host);
      await run(["ip", "netns", "add", namespace]);
      await run(["ip", "-n", namespace, "link", "set", "lo", "up"]);
      const ends = ["eth0", "netns", namespace, "type", "veth", "peer", "name", port, "netns", this.#bridge];
      await run(["ip", "link", "add", ...ends]);
      await run(["ip", "-n", this.#bridge, "link", "set", port, "master", "br0", "up"]);
      await run(["ip", "-n", namespace, "addr", "add", `${host.address}/24`, "dev", "eth0"]);
      await run(["ip", "-n", namespace, "link", "set", "eth0", "up"]);
    }
  }

  async #table(enter: readonly string[], family: string, hooks: readonly string[], rules: readonly Rule[]) {
    this.#tables += 1;
    const table = `${family} f${this.#tables}`;
    const chains = hooks.map((hook) => `add chain ${table} ${hook} { type filter hook ${hook} priority 0 ; }`);
    const added = hooks.flatMap((hook) =>
      rules.map(
        ({ matches, verdict }) => `add rule ${table} ${hook} ${matchesForHook(hook, matches)} counter ${verdict}`,
      ),
    );
    await run([...enter, "nft", "-f", "-"], `${[`add table ${table}`, ...chains, ...added].join("\n")}\n`);
    return new Cut(enter, table);
  }
}

/** One nftables table, which stays in effect until it is healed. */
export class Cut {
  readonly #enter: readonly string[];
  readonly #table: string;

  constructor(enter: readonly string[], table: string) {
    this.#enter = enter;
    this.#table = table;
  }

  /** The number of packets that have matched the rules so far. */
  async packets(): Promise<number> {
    const text = await run([...this.#enter, "nft", "-j", "list", "table", ...this.#table.split(" ")]);
    return [...text.matchAll(/"packets": (\d+)/gu)].reduce((sum, [, count]) => sum + Number(count), 0);
  }

  /** Deletes the table, and returns the number of packets that matched its rules. */
  async heal(): Promise<number> {
    const packets = await this.packets();
    await run([...this.#enter, "nft", "delete", "table", ...this.#table.split(" ")]);
    return packets;
  }
}

/** Uses nsenter, because `ip netns exec` would give each process its own mount namespace. */
function enterPrefix(namespace: string): readonly string[] {
  return ["nsenter", `--net=/run/netns/${namespace}`];
}

/** The input interface can be matched only in the input hook, and the output interface only in the output hook. */
function matchesForHook(hook: string, matches: string): string {
  if (hook === "input") return matches.replace(/oifname \S+ "lo" /u, "");
  return hook === "output" ? matches.replace(/iifname \S+ "lo" /u, "") : matches;
}
