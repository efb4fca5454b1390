/**
 * Pods on separate loopback addresses, each with a real sidecar and a tenure-run that relays one port. The benchmark
 * uses this file too, so it must not import Vitest.
 */
import { join } from "node:path";
import { LocalGroup } from "./local-group.ts";
import { MAIN, type Sidecar } from "./sidecar.ts";
import { Singleton } from "./singletons.ts";

export const TENURE_RUN = join(MAIN, "..", "tenure-run");
/** The ports are outside the ephemeral range, and no other process uses the pods' addresses. */
export const RELAY_PORTS = { front: 22_400, peer: 22_401, program: 22_880 } as const;

let addressCount = 0;

/** Returns a new loopback address in a range that is derived from the process ID. */
export function newLoopbackAddress(): string {
  addressCount += 1;
  const number = ((process.pid % 16_000) + 256) * 1_024 + addressCount;
  return [127, number >> 16, (number >> 8) & 255, number & 255].join(".");
}

export interface RelayPod {
  readonly address: string;
  readonly sidecar: Sidecar;
  readonly run: Singleton;
}

export class RelayPods {
  readonly group: LocalGroup;
  /** Every pod that has been started, including those that have ended. */
  readonly all: RelayPod[] = [];
  readonly #addressOf: (name: string) => string;

  private constructor(group: LocalGroup, addressOf: (name: string) => string) {
    this.group = group;
    this.#addressOf = addressOf;
  }

  /** Starts only the sidecars. Their lease is long enough for a machine that the load saturates. */
  static async start(size: number): Promise<RelayPods> {
    const addresses = new Map<string, string>();
    const addressOf = (name: string): string => {
      const address = addresses.get(name) ?? newLoopbackAddress();
      addresses.set(name, address);
      return address;
    };
    const env = (name: string): Record<string, string> => ({ TENURE_PEER_HOST: addressOf(name) });
    // The certificates suffice to replace each pod once.
    const group = await LocalGroup.create({ size: 2 * size, leaseDuration: "5s", secure: true, env });
    try {
      await Promise.all(group.names.slice(0, size).map((name) => group.startMember(name)));
      await group.untilFormed();
    } catch (error) {
      await group.stop();
      throw error;
    }
    return new RelayPods(group, addressOf);
  }

  /** Starts tenure-run beside the sidecar, and waits until its relay listens. */
  async run(sidecar: Sidecar, args: readonly string[], tenureRun = TENURE_RUN): Promise<RelayPod> {
    const { front, peer, program } = RELAY_PORTS;
    const address = this.#addressOf(sidecar.name);
    const command = [tenureRun, `--relay=${front}:${program}`, `--relay-peer-port=${peer}`, ...args];
    const run = new Singleton(command, `http://127.0.0.1:${sidecar.ports.api}`, { TENURE_POD_IP: address });
    const pod = { address, sidecar, run };
    this.all.push(pod);
    await this.group.until("tenure-run to start", () => (run.output.includes("waiting for the lock") ? true : null));
    return pod;
  }

  logs(): string {
    return this.all.map(({ address, sidecar, run }) => `--- ${sidecar.name} at ${address}\n${run.output}`).join("\n");
  }

  /** The kernel kills each program together with its tenure-run. */
  async stop(): Promise<void> {
    for (const { run } of this.all) run.kill("SIGKILL");
    await Promise.all(this.all.map(({ run }) => run.exited));
    await this.group.stop();
  }
}
