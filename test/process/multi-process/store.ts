/** The fenced store that all programs write to. It rejects stale tokens, and records which process used each token. */
import { createStore } from "../../../examples/store/http-store.ts";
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
  readonly #writers = new Map<number, number>();
  readonly #faults: string[] = [];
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

  /** Describes each token that two processes used. */
  get faults(): readonly string[] {
    return this.#faults;
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  #write(token: number, pid: number): boolean {
    const writer = this.#writers.get(token) ?? pid;
    if (writer !== pid) this.#faults.push(`${writer} and ${pid} wrote with token ${token}`);
    this.#writers.set(token, writer);
    const isAccepted = token >= this.last.token;
    if (isAccepted) this.last = { token, pid, atMs: monotonicMs() };
    else this.refused += 1;
    return isAccepted;
  }
}
