/** The fenced store that all programs write to. It rejects stale tokens, and records which process used each token. */
import { createStore } from "../../../examples/store/http-store.ts";
import { type Action, claimsOf, violationsOf } from "../../support/oracle.ts";
import { monotonicMs } from "../../support/process-test.ts";

export interface Write {
  readonly token: number;
  readonly pid: number;
  readonly atMs: number;
}

export class Store {
  /** The most recent accepted write. */
  last: Write = { token: 0, pid: 0, atMs: 0 };
  refused = 0;
  readonly #accepted: Action[] = [];
  readonly #server = createStore({
    read: () => ({ token: this.last.token, value: String(this.last.pid) }),
    claim: () => {
      throw new Error("these programs only write");
    },
    write: (token, value) => this.#write(token, Number(value)),
  });

  /** Resolves with the port. */
  async start(): Promise<number> {
    await new Promise<void>((resolve) => void this.#server.listen(0, "127.0.0.1", resolve));
    const address = this.#server.address();
    if (address === null || typeof address === "string") throw new Error("the store is not listening");
    return address.port;
  }

  /** Rejected writes do not count, because a paused process may send one after its tenure. */
  violations(): readonly string[] {
    return violationsOf(claimsOf(this.#accepted));
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  #write(token: number, pid: number): boolean {
    if (token < this.last.token) {
      this.refused += 1;
      return false;
    }
    this.last = { token, pid, atMs: monotonicMs() };
    this.#accepted.push({ ...this.last, name: `process ${pid}` });
    return true;
  }
}
