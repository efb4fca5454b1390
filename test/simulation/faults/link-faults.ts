/**
 * Link faults: one-way and two-way cuts, and clogs that delay all traffic. Each is undone by the end of the fault
 * phase.
 */
import type { Environment } from "../engine/environment.ts";
import { CONNECTION_TIMEOUT_MS } from "../engine/ports/transport-port.ts";

type Links = readonly (readonly [from: number, to: number])[];

interface Endpoint {
  readonly position: number;
}

type LinkEnvironment = Pick<
  Environment,
  "scheduler" | "prng" | "network" | "listeners" | "transcript" | "undoLater"
> & {
  readonly machines: readonly Endpoint[];
};

export class LinkFaults {
  readonly #env: LinkEnvironment;

  constructor(env: LinkEnvironment) {
    this.#env = env;
  }

  cut(between: Links, meanUnits: number): boolean {
    const links = between.filter(([from, to]) => from !== to);
    if (links.length === 0) return false;
    const { scheduler, network, listeners, undoLater } = this.#env;
    this.#log(`cut ${links.map(([from, to]) => `${from}>${to}`).join(" ")}`);
    for (const [from, to] of links) network.cut(from, to);
    scheduler.after(CONNECTION_TIMEOUT_MS, () => {
      for (const [from, to] of links) {
        if (network.openUntilMs(from, to) <= scheduler.nowMs - CONNECTION_TIMEOUT_MS) listeners[from]?.timeOut(to);
        if (network.openUntilMs(from, to) <= scheduler.nowMs - CONNECTION_TIMEOUT_MS) listeners[to]?.timeOut(from);
      }
    });
    return undoLater(() => {
      this.#log(`healed ${links.map(([from, to]) => `${from}>${to}`).join(" ")}`);
      for (const [from, to] of links) network.heal(from, to);
    }, meanUnits);
  }

  clog(links: Links): boolean {
    const { network, undoLater } = this.#env;
    if (links.length === 0) return false;
    const text = links.map(([from, to]) => `${from}>${to}`).join(" ");
    this.#log(`clogged ${text}`);
    for (const [from, to] of links) network.clog(from, to);
    return undoLater(() => {
      this.#log(`released ${text}`);
      for (const [from, to] of links) network.release(from, to);
    }, 0.7);
  }

  /** Separates the target, alone or with about half of the other machines, from the rest; sometimes one way only. */
  partition(target: Endpoint): Links {
    const { prng } = this.#env;
    const share = prng.pick([0, 0, 0.5]);
    const oneWay = prng.happens(0.2);
    const inside = this.#env.machines.map((machine) => machine === target || prng.happens(share));
    const links: [number, number][] = [];
    for (const from of this.#env.machines.keys()) {
      for (const to of this.#env.machines.keys()) {
        if (inside[from] !== inside[to] && (inside[from] === true || !oneWay)) links.push([from, to]);
      }
    }
    return links;
  }

  /** All links between these machines and the others. */
  boundary(inside: readonly Endpoint[]): Links {
    const isInside = (position: number): boolean => inside.some((each) => each.position === position);
    return inside.flatMap((each) => this.isolation(each)).filter(([from, to]) => isInside(from) !== isInside(to));
  }

  /** All links to and from the target. */
  isolation(target: Endpoint): Links {
    return [...this.#env.machines.keys()].flatMap((other): Links => [
      [target.position, other],
      [other, target.position],
    ]);
  }

  #log(text: string): void {
    const { scheduler, transcript } = this.#env;
    transcript.add(scheduler.nowMs, -1, text.length, () => text);
  }
}
