/** Applications that request leadership under a client ID, and resign as soon as their sidecar drains. */
import { TenureError } from "../../../src/base/errors.ts";
import type { FencingToken } from "../../../src/base/types.ts";
import { NodeApplication } from "../../../src/node/services/application.ts";
import type { NodeWorld } from "../../simulation/engine/node-world.ts";
import { featuresOf } from "../../simulation/engine/features.ts";
import type { NodePrograms } from "../../../src/features/programs/service.ts";
import type { TenureNode } from "../../../src/node/node.ts";

const CLIENT = "worker";
const POLL_MS = 50;

export class Candidate {
  readonly api: NodeApplication;
  readonly #node: TenureNode;
  #disconnect: (() => void) | null;
  #token: FencingToken | null = null;

  constructor(world: NodeWorld, pod: number) {
    const node = world.node(pod);
    this.#node = node;
    this.api = new NodeApplication(node);
    this.#disconnect = this.api.trackConnection(CLIENT);
    const poll = (): void => {
      if (this.#disconnect === null || world.machine(pod).sidecar?.node !== node) return;
      world.after(POLL_MS, poll);
      const { token } = this.api.leader(CLIENT);
      if (token === null) this.#resign();
      this.#token = token;
    };
    poll();
  }

  get programs(): NodePrograms {
    return featuresOf(this.#node).programs;
  }

  /** Exits gracefully, as on SIGTERM. */
  stop(): void {
    this.#resign();
    this.crash();
  }

  /** Exits without a resignation. */
  crash(): void {
    this.#disconnect?.();
    this.#disconnect = null;
  }

  #resign(): void {
    if (this.#token === null) return;
    this.api.resign(null, this.#token).catch((error: unknown) => {
      if (!(error instanceof TenureError)) throw error;
    });
  }
}

/** The pods that have acquired the default lock since the event with this index, in order. */
export function holdersSince(world: NodeWorld, index: number): readonly string[] {
  return world.events.slice(index).flatMap(({ name, event }) => (event.kind === "holding" ? [name] : []));
}
