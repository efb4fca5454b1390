/** The methods of a library's fake, reproduced with a real sidecar: a competing process, and a link that can be cut. */
import { sendOnce } from "../../clients/typescript/src/http.ts";
import { transportFor } from "../../clients/typescript/src/sidecar.ts";
import type { LockRequest } from "../../clients/typescript/src/transport.ts";
import { Link } from "../support/link.ts";
import { WAIT_TIMEOUT_MS } from "../support/timeout.ts";
import type { Line } from "./scenario.ts";

/** Undefined is the default lock. */
type LockName = string | undefined;

interface Competitor {
  readonly request: LockRequest;
  /** Resolves when the request is in the sidecar's queue, or has been granted. */
  readonly queued: Promise<void>;
  readonly granted: Promise<void>;
}

export class RealControls {
  readonly #link: Link;
  readonly #sidecar: { readonly host: string; readonly port: number };
  readonly #competitors = new Map<LockName, Competitor>();

  private constructor(link: Link, port: number) {
    this.#link = link;
    this.#sidecar = { host: "127.0.0.1", port };
    link.target = this.#sidecar;
  }

  static async open(port: number): Promise<RealControls> {
    return new RealControls(await Link.open(), port);
  }

  /** The address for the driver. */
  get url(): string {
    return `http://127.0.0.1:${this.#link.port}`;
  }

  /** Executes `denies`, `grants`, `drains` or `revokes`. */
  async execute({ program, lock, permits }: Line): Promise<void> {
    const names = permits === undefined ? [lock] : Array.from({ length: permits }, (_, slot) => `${lock}/${slot}`);
    if (program === "denies") await Promise.all(names.map((name) => this.#compete(name).queued));
    else if (program === "grants") await this.#withdraw(names);
    else if (program === "drains") this.#drain(lock);
    else await this.#revoke(names);
  }

  async close(): Promise<void> {
    this.#link.close();
    await this.#withdraw([...this.#competitors.keys()]);
  }

  /** The response arrives only when the holder has stopped, which later lines of the scenario check. */
  #drain(name: LockName): void {
    const request = { method: "POST", path: "/cluster/revoke", body: { name }, timeoutMs: WAIT_TIMEOUT_MS } as const;
    void sendOnce(`http://127.0.0.1:${this.#sidecar.port}`, request).catch(() => null);
  }

  /** Disconnects the driver until another process has the locks, which proves that their deadlines have passed. */
  async #revoke(names: readonly LockName[]): Promise<void> {
    const undenied = names.filter((name) => !this.#competitors.has(name));
    this.#link.target = null;
    this.#link.drop();
    await Promise.all(names.map((name) => this.#compete(name).granted));
    await this.#withdraw(undenied);
    this.#link.target = this.#sidecar;
  }

  #compete(name: LockName): Competitor {
    const known = this.#competitors.get(name);
    if (known !== undefined) return known;
    const [waiting, granted] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const request = transportFor(`127.0.0.1:${this.#sidecar.port}`).open(
      { name, isFifo: true },
      {
        granted: () => granted.resolve(),
        waiting: () => waiting.resolve(),
        denied: () => {},
        rejected: granted.reject,
      },
    );
    const competitor = { request, queued: Promise.race([waiting.promise, granted.promise]), granted: granted.promise };
    this.#competitors.set(name, competitor);
    return competitor;
  }

  async #withdraw(names: readonly LockName[]): Promise<void> {
    for (const name of names) {
      await this.#competitors.get(name)?.request.close(true);
      this.#competitors.delete(name);
    }
  }
}
