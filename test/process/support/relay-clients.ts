/** Clients of relay-store.ts, and a model of the Service through which they reach it. */
import { request } from "node:http";
import { violationsOf } from "../../support/oracle.ts";
import { RELAY_PORTS } from "../../support/relay-pods.ts";

const INTERVAL_MS = 40;
/** How long a Service keeps sending connections to a pod that is terminating. */
const PROPAGATION_MS = 500;

export interface Write {
  readonly id: string;
  readonly address: string;
  readonly sentAtMs: number;
  isConnected?: true;
  endedAtMs?: number;
  /** The fencing token of the program that acknowledged the write. */
  token?: number;
  error?: string;
}

/** Sends each write on a new connection, without a timeout or a retry. */
export class Clients {
  readonly writes: Write[] = [];
  /** When each endpoint leaves the Service. */
  readonly #endpoints = new Map<string, number>();
  #timer: NodeJS.Timeout | undefined;

  get failures(): readonly Write[] {
    return this.writes.filter(({ error }) => error !== undefined);
  }

  get acknowledged(): readonly Write[] {
    return this.writes.filter(({ token }) => token !== undefined);
  }

  get pending(): number {
    return this.writes.filter(({ endedAtMs }) => endedAtMs === undefined).length;
  }

  addEndpoint(address: string): void {
    this.#endpoints.set(address, Infinity);
  }

  removeEndpoint(address: string, delayMs = PROPAGATION_MS): void {
    this.#endpoints.set(address, performance.now() + delayMs);
  }

  /** Writes continuously, to each endpoint in turn. */
  start(): void {
    this.#timer = setInterval(() => {
      const addresses = [...this.#endpoints].filter(([, endMs]) => performance.now() < endMs).map(([each]) => each);
      const address = addresses[this.writes.length % addresses.length];
      if (address !== undefined) this.write(address);
    }, INTERVAL_MS);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  write(address: string): Write {
    const write: Write = { id: String(this.writes.length), address, sentAtMs: performance.now() };
    this.writes.push(write);
    const end = (outcome: Pick<Write, "token" | "error">): void => {
      if (write.endedAtMs === undefined) Object.assign(write, outcome, { endedAtMs: performance.now() });
    };
    const fail = ({ code, message }: NodeJS.ErrnoException): void => end({ error: code ?? message });
    const options = { host: address, port: RELAY_PORTS.front, method: "POST", path: `/${write.id}`, agent: false };
    const outgoing = request(options, (response) => {
      let body = "";
      response
        .setEncoding("utf8")
        .on("data", (part: string) => (body += part))
        .on("error", fail);
      response.on("end", () => end(response.statusCode === 200 ? { token: Number(body) } : { error: "not ready" }));
    });
    outgoing.on("socket", (socket) => socket.on("connect", () => (write.isConnected = true)));
    outgoing.on("error", fail).end();
    return write;
  }

  /** A program was certainly serving from its first response until the last write that it acknowledged was sent. */
  violations(): readonly string[] {
    const claims = [...Map.groupBy(this.acknowledged, ({ token = 0 }) => token)].map(([token, writes]) => ({
      name: "the program",
      token,
      fromMs: Math.min(...writes.map(({ endedAtMs = Infinity }) => endedAtMs)),
      untilMs: Math.max(...writes.map(({ sentAtMs }) => sentAtMs)),
    }));
    return violationsOf(claims.filter(({ fromMs, untilMs }) => fromMs <= untilMs));
  }
}
