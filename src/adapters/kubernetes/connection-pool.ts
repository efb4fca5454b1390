/**
 * Keeps connections to the API server open until a request fails. An open connection stays with one of the servers
 * behind the cluster's address, and that server can keep failing while new connections reach a healthy one.
 */
import { Agent } from "node:https";

/** Idle timeout of a connection to the API server; shorter than that of load balancers along the path. */
const KUBERNETES_IDLE_MS = 30_000;

export class ConnectionPool {
  #agent = createAgent();

  get agent(): Agent {
    return this.#agent;
  }

  /** Discards every connection, because any of them may lead to the same server. Requests in flight finish first. */
  reset(): void {
    this.#agent.maxFreeSockets = 0;
    for (const socket of Object.values(this.#agent.freeSockets).flat()) socket?.destroy();
    this.#agent = createAgent();
  }
}

function createAgent(): Agent {
  return new Agent({ keepAlive: true, timeout: KUBERNETES_IDLE_MS });
}
