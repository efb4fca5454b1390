/**
 * A minimal HTTP client that opens its connection before the timed request. The overhead of Node's own client exceeds
 * the duration of a handover and would dominate the results.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";

export interface HttpResponse {
  readonly status: number;
  readonly text: string;
  /** When the first byte of the response arrived. */
  readonly atMs: number;
}

type Method = "GET" | "POST" | "PUT";

const HEAD = /^HTTP\/1\.1 (?<status>\d+) [^]*?\r\ncontent-length: (?<length>\d+)(?=\r\n)[^]*?\r\n\r\n/iu;

/** A keep-alive connection that carries one request at a time. */
export class Connection {
  readonly #socket: Socket;
  #text = "";
  #atMs = Number.NaN;
  #onResponse: (response: HttpResponse) => void = () => undefined;
  #onError: (error: Error) => void = () => undefined;

  private constructor(socket: Socket) {
    this.#socket = socket;
    // latin1 maps each byte to one character, so string lengths match Content-Length.
    socket.setEncoding("latin1").on("data", (text: string) => this.#read(text));
    socket.on("error", () => undefined);
    socket.once("close", () => this.#onError(new Error("the connection was closed before the response arrived")));
  }

  /** @param caFile If given, the connection uses TLS. */
  static async open(port: number, caFile?: string): Promise<Connection> {
    const socket = connect({ host: "127.0.0.1", port, noDelay: true });
    await once(socket, "connect");
    if (caFile === undefined) return new Connection(socket);
    const secured = connectTls({ socket, servername: "localhost", ca: readFileSync(caFile) });
    await once(secured, "secureConnect");
    return new Connection(secured);
  }

  request(method: Method, path: string, body?: unknown): Promise<HttpResponse> {
    const text = body === undefined ? "" : JSON.stringify(body);
    const head = [`${method} ${path} HTTP/1.1`, "Host: localhost", "Content-Type: application/json"];
    const message = [...head, `Content-Length: ${Buffer.byteLength(text)}`, "", text].join("\r\n");
    return new Promise((resolve, reject) => {
      if (this.#socket.destroyed) reject(new Error("the connection is closed"));
      this.#onResponse = resolve;
      this.#onError = reject;
      this.#socket.write(message);
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #read(text: string): void {
    if (this.#text === "") this.#atMs = performance.now();
    this.#text += text;
    const { 0: head = "", groups: { status, length } = {} } = HEAD.exec(this.#text) ?? {};
    if (head === "" || this.#text.length < head.length + Number(length)) return;
    const response = { status: Number(status), text: this.#text.slice(head.length), atMs: this.#atMs };
    this.#text = "";
    this.#onResponse(response);
  }
}

/** Opens a connection, and resolves to a function that sends the request on it. */
export async function prepareRequest(
  port: number,
  method: Method,
  path: string,
  body?: unknown,
  caFile?: string,
): Promise<() => Promise<HttpResponse>> {
  const connection = await Connection.open(port, caFile);
  return async () => {
    try {
      return await connection.request(method, path, body);
    } finally {
      connection.close();
    }
  };
}

/** A random pause before each handover, which lets CPU caches go cold, as they are for a lock that rarely moves. */
export function pauseMs(): number {
  return 150 + Math.random() * 250;
}
