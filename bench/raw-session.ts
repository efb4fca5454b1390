/** A minimal client of the session protocol, which renews its locks and counts its events. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { createInterface } from "node:readline";
import type { SessionEvent } from "../src/features/locks/session/api.ts";
import type { Sidecar } from "../test/support/sidecar.ts";

const RENEW_INTERVAL_MS = 1_000;

export class RawSession {
  onEvent: (event: SessionEvent) => void = () => undefined;
  readonly #socket: Socket;
  readonly #counts = new Map<string, number>();

  private constructor(socket: Socket) {
    this.#socket = socket;
    const timer = setInterval(() => this.send({ op: "renew" }), RENEW_INTERVAL_MS);
    socket.once("close", () => clearInterval(timer));
    const lines = createInterface({ input: socket }).on("error", () => undefined);
    lines.on("line", (line) => {
      if (!line.startsWith("{")) return;
      const event = JSON.parse(line) as SessionEvent;
      if (event.event === "error") throw new Error(event.message);
      this.#counts.set(event.event, this.count(event.event) + 1);
      this.onEvent(event);
    });
  }

  static async open({ ports }: Sidecar, client: string): Promise<RawSession> {
    const socket = connect(ports.api, "127.0.0.1");
    const headers = "Host: localhost\r\nConnection: Upgrade\r\nUpgrade: tenure-session\r\n";
    socket.write(`GET /session?client=${client} HTTP/1.1\r\n${headers}\r\n`);
    await once(socket, "data");
    return new RawSession(socket);
  }

  count(event: string): number {
    return this.#counts.get(event) ?? 0;
  }

  send(message: object): void {
    this.#socket.write(`${JSON.stringify({ at: performance.now(), ...message })}\n`);
  }

  close(): void {
    this.#socket.destroy();
  }
}
