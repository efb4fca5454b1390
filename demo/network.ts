/**
 * The demo's network: one TCP proxy for each ordered pair of members. Isolating a member closes its connections and
 * refuses new ones, in both directions.
 */
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { redirectEnv, REDIRECT_NOWHERE } from "../test/support/redirect-connections.ts";
import { Link } from "../test/support/link.ts";

const HOST = "127.0.0.1";

interface Route {
  readonly from: string;
  readonly to: string;
  readonly link: Link;
}

export class ProxyNetwork {
  readonly #routes: readonly Route[];
  readonly #directory: string;
  readonly #isolated = new Set<string>();
  /** The peer port of each sidecar, by pod name. */
  readonly #ports = new Map<string, number>();

  private constructor(routes: readonly Route[], directory: string) {
    this.#routes = routes;
    this.#directory = directory;
    this.#applyRoutes();
  }

  /** Creates proxies between all members. The sidecars read their routes from files in `directory`. */
  static async create(names: readonly string[], directory: string): Promise<ProxyNetwork> {
    const pairs = names.flatMap((from) => names.filter((to) => to !== from).map((to) => ({ from, to })));
    return new ProxyNetwork(
      await Promise.all(pairs.map(async (pair) => ({ ...pair, link: await Link.open() }))),
      directory,
    );
  }

  /** The environment variables that make a sidecar connect through its proxies. */
  environment(name: string): Record<string, string> {
    return redirectEnv(this.#fileOf(name));
  }

  /** Records the peer port of a sidecar, which changes with each restart. */
  setPeerPort(name: string, port: number): void {
    this.#ports.set(name, port);
    this.#applyRoutes();
  }

  isIsolated(name: string): boolean {
    return this.#isolated.has(name);
  }

  isolate(name: string): void {
    this.#isolated.add(name);
    this.#applyRoutes();
  }

  heal(name: string): void {
    this.#isolated.delete(name);
    this.#applyRoutes();
  }

  close(): void {
    for (const { link } of this.#routes) link.close();
  }

  #fileOf(name: string): string {
    return join(this.#directory, `${name}.cables.json`);
  }

  #applyRoutes(): void {
    for (const [name, routes] of Map.groupBy(this.#routes, ({ from }) => from)) {
      const proxyPorts = routes.map(({ to, link }) => [`${HOST}:${this.#ports.get(to)}`, link.port] as const);
      const file = this.#fileOf(name);
      writeFileSync(`${file}.new`, JSON.stringify({ ...REDIRECT_NOWHERE, ...Object.fromEntries(proxyPorts) }));
      renameSync(`${file}.new`, file);
    }
    for (const { from, to, link } of this.#routes) {
      const port = this.#ports.get(to);
      const isPartitioned = this.#isolated.has(from) || this.#isolated.has(to);
      link.target = isPartitioned || port === undefined ? null : { host: HOST, port };
      if (isPartitioned) link.drop();
    }
  }
}
