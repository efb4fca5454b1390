/** Serves the demo's browser page: a sidecar's status page, plus a button for each terminal key. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { buildPage } from "../scripts/page.ts";
import { isLoopbackAuthority, isSameOrigin } from "../src/adapters/api/host.ts";
import type { Line } from "./journal.ts";

const PROXY_TIMEOUT_MS = 500;

export interface DemoState {
  readonly pods: readonly { readonly name: string; readonly state: string }[];
  readonly lines: readonly Line[];
}

export interface KeyPress {
  readonly pod: string;
  readonly key: string;
}

export interface PageOptions {
  readonly state: () => DemoState;
  readonly press: (press: KeyPress) => void;
  /** The lock API port of a responsive sidecar, or null if there is none. */
  readonly apiPort: () => number | null;
}

export class PageServer {
  readonly #options: PageOptions;
  readonly #server: Server;
  #page: Promise<string> | null = null;

  constructor(options: PageOptions) {
    this.#options = options;
    this.#server = createServer((request, response) => {
      this.#handle(request, response).catch(() => {
        // No sidecar is responding. The page reports that on a 204, and an error status would flood the browser
        // console.
        response.writeHead(204);
        response.end();
      });
    });
  }

  /** Starts listening, and resolves to the URL of the page. */
  async open(): Promise<string> {
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen(0, "127.0.0.1", resolve);
    });
    const { port } = this.#server.address() as AddressInfo;
    return `http://localhost:${port}`;
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { host = "", origin } = request.headers;
    // Reject cross-origin and DNS-rebinding requests, which any other page in the browser could send.
    if (!isLoopbackAuthority(host) || (origin !== undefined && !isSameOrigin(origin, host))) {
      response.writeHead(403);
      response.end();
      return;
    }
    const path = `${request.method} ${request.url}`;
    const send = (type: string, text: string): void => {
      response.writeHead(200, { "Content-Type": type, "Cache-Control": "no-store" });
      response.end(text);
    };
    switch (path) {
      case "GET /":
        this.#page ??= buildPage("src/cli/page/status.html", "demo/page/page.css", "demo/page/buttons.ts");
        return send("text/html; charset=utf-8", await this.#page);
      case "GET /demo":
        return send("application/json", JSON.stringify(this.#options.state()));
      case "POST /press":
        this.#options.press((await json(request)) as KeyPress);
        return send("application/json", "{}");
      case "GET /cluster":
      case "GET /history":
      case "GET /cluster/locks":
      case "GET /jobs":
        return send("application/json", await this.#proxy(request.url ?? ""));
      default:
        response.writeHead(404);
        response.end();
    }
  }

  async #proxy(path: string): Promise<string> {
    const url = `http://127.0.0.1:${this.#options.apiPort() ?? 0}${path}`;
    return (await fetch(url, { signal: AbortSignal.timeout(PROXY_TIMEOUT_MS) })).text();
  }
}
