/** What DNS lists of the service: it may be empty, silent, partial or stale. */
import { TenureError } from "../../src/base/errors.ts";
import { hostPort } from "../../src/base/host-port.ts";
import type { PeerAddress } from "../../src/ports/discovery.ts";
import type { Chance } from "./prng.ts";
import type { Swarm, Tally } from "./swarm.ts";

const PORT = 7_400;
const HOST = /^10\.\d+\.\d+\.(?<position>\d+)$/;

/** Each pod of a machine has another one, which lasts as long as the pod. */
export function addressAt(position: number, pod: number): string {
  return hostPort(placeOf(position, pod));
}

function placeOf(position: number, pod: number): PeerAddress {
  return { host: `10.${(pod >> 8) & 255}.${pod & 255}.${position}`, port: PORT };
}

export function positionAt({ host }: PeerAddress): number | null {
  const position = HOST.exec(host)?.groups?.["position"];
  return position === undefined ? null : Number(position);
}

export class Directory {
  /** How many pods there are, from the first on. */
  size: number;
  /** A pod that ends is listed until it has ended, because addresses are published whether it is ready or not. */
  isEnding: (position: number) => boolean = () => false;
  /** Which of its pods a machine has now. */
  podAt: (position: number) => number = () => 1;
  readonly #machines: number;
  readonly #chance: Chance;
  readonly #swarm: Swarm;
  readonly #tally: Tally;
  /** How often a pod has asked. */
  questions = 0;
  /** Lists nobody, until a test says otherwise. */
  isEmpty = false;
  /** No longer so in a calm world. */
  faulty = true;

  constructor(machines: number, chance: Chance, swarm: Swarm, tally: Tally) {
    this.#machines = machines;
    this.size = swarm.replicas;
    this.#chance = chance;
    this.#swarm = swarm;
    this.#tally = tally;
  }

  addresses(): Promise<readonly PeerAddress[]> {
    this.questions += 1;
    if (this.isEmpty) return Promise.resolve([]);
    const chance = this.#chance;
    const all = Array.from({ length: this.#machines }, (_, position) => placeOf(position, this.podAt(position)));
    const listed = all.filter((_, position) => position < this.size || this.isEnding(position));
    if (!this.faulty || !chance.happens(this.#swarm.dnsFault)) return Promise.resolve(listed);
    const fault = chance.pick(["dnsSilent", "dnsEmpty", "dnsPartial", "dnsStale"] as const);
    this.#tally[fault] += 1;
    switch (fault) {
      case "dnsSilent":
        return Promise.reject(new TenureError("discovery_failed", "the server is silent"));
      case "dnsEmpty":
        return Promise.resolve([]);
      case "dnsPartial":
        return Promise.resolve(listed.filter(() => chance.happens(0.5)));
      case "dnsStale":
        return Promise.resolve(all);
    }
  }
}
