/** A TCP proxy that can be cut. As in a network partition, traffic is then delayed until the cable is healed. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

const SOCKET_OPTIONS = { allowHalfOpen: true, noDelay: true };

export class Cable {
  /** Called before data from a client is forwarded. */
  onRequest: (() => void) | null = null;
  readonly #server = createServer(SOCKET_OPTIONS);
  readonly #sockets = new Set<Socket>();
  /** Null while the cable is intact. */
  #delayed: (() => void)[] | null = null;

  static async open(port: number): Promise<Cable> {
    const cable = new Cable();
    cable.#server.on("connection", (client) => {
      const server = connect({ host: "127.0.0.1", port, ...SOCKET_OPTIONS });
      client.on("data", () => cable.onRequest?.());
      cable.#forward(client, server);
      cable.#forward(server, client);
    });
    await once(cable.#server.listen(0, "127.0.0.1"), "listening");
    return cable;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  cut(): void {
    this.#delayed ??= [];
  }

  heal(): void {
    const delayed = this.#delayed ?? [];
    this.#delayed = null;
    for (const deliver of delayed) deliver();
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
  }

  #forward(from: Socket, to: Socket): void {
    const send = (deliver: () => void): void => void (this.#delayed === null ? deliver() : this.#delayed.push(deliver));
    this.#sockets.add(from);
    from.on("data", (chunk: Buffer) => send(() => void (to.writable && to.write(chunk))));
    from.on("end", () => send(() => void to.end()));
    from.on("error", () => send(() => to.destroySoon()));
    from.on("close", () => this.#sockets.delete(from));
  }
}
