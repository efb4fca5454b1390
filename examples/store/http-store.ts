/**
 * An HTTP store that rejects writes with a stale fencing token.
 *
 *   POST / with a Fencing-Token header   200 claimed, with the value; 409 stale token; 428 missing token
 *   PUT / with a Fencing-Token header    204 written; 409 stale token; 428 missing token
 *   GET /                                returns the value and the highest token, for display only
 *
 * Run it with `node examples/store/http-store.ts`. The settings are HOST (default 127.0.0.1), PORT (default 8080) and
 * FILE (default ./fenced.json). The server has no authentication and no TLS.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { FencedFile, type Fenced } from "./fenced-file.ts";

const MAX_BODY_BYTES = 65_536;
/** A token is an integer from 1 to 2^53 - 1, in decimal digits. */
const TOKEN = /^[1-9]\d{0,15}$/;

/** The storage backend of the server. */
export interface TokenStore {
  read(): Fenced;
  /** Stores the token and returns the value in one atomic step. Returns null if the token is stale. */
  claim(token: number): string | null | Promise<string | null>;
  /** Returns false if the token is stale. */
  write(token: number, value: string): boolean | Promise<boolean>;
}

export function createStore(store: TokenStore): Server {
  return createServer((req, res) => {
    serve(store, req, res).catch((error: unknown) => {
      // After an error the state on disk is unknown, so crash. The next start reloads the file.
      process.nextTick(() => {
        throw error;
      });
    });
  });
}

async function serve(store: TokenStore, req: IncomingMessage, res: ServerResponse): Promise<void> {
  if (req.method === "GET") {
    const { token, value } = store.read();
    res.setHeader("Fencing-Token", token);
    return respond(res, 200, value);
  }
  if (req.method !== "POST" && req.method !== "PUT") return respond(res, 405, "only GET, POST and PUT are supported\n");
  const header = req.headers["fencing-token"];
  const token = typeof header === "string" && TOKEN.test(header) ? Number(header) : Number.NaN;
  if (!Number.isSafeInteger(token))
    return respond(res, 428, "a claim or write requires a valid Fencing-Token header\n");
  const value = await readText(req);
  if (value === null) return respond(res, 413, "the value is too long\n");
  if (req.method === "POST") {
    // A client that meant to write must not mistake the claim's status for success.
    if (value !== "") return respond(res, 400, "a claim has no body: use PUT to write\n");
    const claimed = await store.claim(token);
    if (claimed !== null) return respond(res, 200, claimed);
  } else if (await store.write(token, value)) {
    return respond(res, 204, "");
  }
  return respond(res, 409, `token ${token} is stale: the highest token is ${store.read().token}\n`);
}

/** Returns null if the body is too large or the request was aborted. */
async function readText(req: IncomingMessage): Promise<string | null> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const chunk of req) {
      const part = Buffer.from(chunk as Uint8Array);
      bytes += part.length;
      if (bytes > MAX_BODY_BYTES) return null;
      chunks.push(part);
    }
  } catch {
    return null;
  }
  return Buffer.concat(chunks).toString();
}

function respond(res: ServerResponse, status: number, text: string): void {
  res.writeHead(status, { "Content-Type": "text/plain; charset=utf-8" });
  res.end(text);
}

if (import.meta.main) {
  const { HOST = "127.0.0.1", PORT = "8080", FILE = "fenced.json" } = process.env;
  const server = createStore(new FencedFile(FILE)).listen(Number(PORT), HOST, () => {
    console.log(`listening on http://${HOST}:${PORT}/ and writing to ${FILE}`);
  });
  // PID 1 in a container ignores signals for which it has no handler.
  process.once("SIGTERM", () => server.close());
}
