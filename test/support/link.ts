/**
 * A TCP proxy for one link that delays each chunk while preserving the byte order. Packet loss is injected separately
 * with nftables.
 */
import { connect, createServer, type Server, type Socket } from "node:net";

const HOST = "127.0.0.1";

export interface Delay {
  readonly minMs: number;
  readonly maxMs: number;
}

export class Link {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #delay: () => Delay;
  /** The address to forward to. While it is null, new connections are reset. */
  target: { readonly host: string; readonly port: number } | null = null;
  delayedChunks = 0;

  private constructor(delay: () => Delay) {
    this.#delay = delay;
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (near) => this.#join(near));
  }

  static async open(delay: () => Delay = () => ({ minMs: 0, maxMs: 0 })): Promise<Link> {
    const link = new Link(delay);
    await new Promise<void>((resolve, reject) => {
      link.#server.once("error", reject);
      link.#server.listen(0, HOST, resolve);
    });
    return link;
  }

  get port(): number {
    const address = this.#server.address();
    if (address === null || typeof address === "string") throw new Error("the proxy is not listening");
    return address.port;
  }

  get connections(): number {
    return this.#sockets.size / 2;
  }

  drop(): void {
    for (const socket of this.#sockets) socket.resetAndDestroy();
  }

  close(): void {
    this.drop();
    this.#server.close();
  }

  #join(near: Socket): void {
    if (this.target === null) {
      near.on("error", () => undefined);
      near.resetAndDestroy();
      return;
    }
    const far = connect({ ...this.target, allowHalfOpen: true, noDelay: true });
    this.#tie(near, far);
    this.#tie(far, near);
    this.#pass(near, far);
    this.#pass(far, near);
  }

  #tie(socket: Socket, other: Socket): void {
    this.#sockets.add(socket);
    socket.on("error", () => other.destroy());
    socket.once("close", () => {
      this.#sockets.delete(socket);
      other.destroy();
    });
  }

  #pass(from: Socket, to: Socket): void {
    let freeAtMs = 0;
    const later = (act: () => void): void => {
      const { minMs, maxMs } = this.#delay();
      const nowMs = performance.now();
      const dueMs = Math.max(freeAtMs, nowMs + minMs + Math.random() * (maxMs - minMs));
      freeAtMs = dueMs;
      if (dueMs <= nowMs) return act();
      this.delayedChunks += 1;
      setTimeout(act, dueMs - nowMs);
    };
    from.on("data", (chunk: Buffer) => later(() => to.writable && to.write(chunk)));
    from.on("end", () => later(() => to.end()));
  }
}
