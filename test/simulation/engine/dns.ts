/**
 * Simulated DNS for the headless Service. Like CoreDNS, it shuffles every response, and lists a dead pod until that has
 * been replaced. A lookup may time out or return an empty, partial or stale list.
 */
import { TenureError } from "../../../src/base/errors.ts";
import { hostPort } from "../../../src/base/host-port.ts";
import type { PeerAddress } from "../../../src/ports/discovery.ts";
import { Prng } from "./prng.ts";
import type { Swarm, Counters } from "../configuration/swarm.ts";

const PORT = 7_400;
const HOST = /^(?<high>\d+)\.\d+\.\d+\.(?<low>\d+)$/;

/** Each successive pod on a machine has a different address. */
export function addressAt(position: number, pod: number): string {
  return hostPort(peerAddressOf(position, pod));
}

function peerAddressOf(position: number, pod: number): PeerAddress {
  return { host: `${10 + (position >> 8)}.${(pod >> 8) & 255}.${pod & 255}.${position & 255}`, port: PORT };
}

export function positionAt({ host }: PeerAddress): number | null {
  const { high, low } = HOST.exec(host)?.groups ?? {};
  return high === undefined ? null : 256 * (Number(high) - 10) + Number(low);
}

function unanswered(): Promise<never> {
  return Promise.reject(new TenureError("discovery_failed", "the DNS server did not respond"));
}

export class SimulatedDns {
  /** The replica count. Machines at positions below it are listed. */
  size: number;
  /** A terminating pod stays listed until it exits, because the Service also publishes pods that are not ready. */
  isTerminating: (position: number) => boolean = () => false;
  /** The number of the pod that currently runs on a machine. */
  podAt: (position: number) => number = () => 1;
  readonly #machines: number;
  readonly #prng: Prng;
  /** A sequence of its own, so that the order of a response does not shift the latencies and the faults. */
  readonly #order = new Prng(0);
  readonly #swarm: Swarm;
  readonly #counters: Counters;
  /** The number of lookups so far. */
  lookups = 0;
  /** Set by tests to make every lookup return no addresses. */
  isEmpty = false;
  /** Set by tests to make every lookup fail. */
  isDown = false;
  /** False in scripted tests, whose pods then probe each other in the order of their ordinals. */
  shuffles = true;
  /** Whether lookups may fail. False in the liveness phase. */
  faulty = true;

  constructor(machines: number, prng: Prng, swarm: Swarm, counters: Counters) {
    this.#machines = machines;
    this.size = swarm.replicas;
    this.#prng = prng;
    this.#swarm = swarm;
    this.#counters = counters;
  }

  addresses(): Promise<readonly PeerAddress[]> {
    this.lookups += 1;
    if (this.isEmpty) return Promise.resolve([]);
    if (this.isDown) return unanswered();
    const prng = this.#prng;
    const addressOf = (position: number): PeerAddress => peerAddressOf(position, this.podAt(position));
    const inOrder = Array.from({ length: this.#machines }, (_, position) => position);
    const positions = this.shuffles ? this.#order.shuffled(inOrder) : inOrder;
    const listed = positions.filter((position) => position < this.size || this.isTerminating(position)).map(addressOf);
    if (!this.faulty || !prng.happens(this.#swarm.dnsFault)) return Promise.resolve(listed);
    const fault = prng.pick(["dnsSilent", "dnsEmpty", "dnsPartial", "dnsStale"] as const);
    this.#counters[fault] += 1;
    switch (fault) {
      case "dnsSilent":
        return unanswered();
      case "dnsEmpty":
        return Promise.resolve([]);
      case "dnsPartial":
        return Promise.resolve(listed.filter(() => prng.happens(0.5)));
      case "dnsStale":
        return Promise.resolve(positions.map(addressOf));
    }
  }
}
