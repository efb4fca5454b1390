/**
 * A web service that only the leader serves, in TypeScript for Node 26 with no dependencies. The leader Service routes
 * requests to this pod while it holds the lock.
 *
 * TENURE_URL is the address of the sidecar's lock API.
 */
import { createServer, type ServerResponse } from "node:http";

const { TENURE_URL: tenure = "http://127.0.0.1:4040" } = process.env;

/** The fields of the `/leader` response that this example uses. */
interface Leader {
  readonly isLeader: boolean;
  readonly self?: string;
  readonly token?: number | null;
}

async function fetchLeader(): Promise<Leader> {
  const response = await fetch(`${tenure}/leader`, { signal: AbortSignal.timeout(1_000) }).catch(() => null);
  return response === null ? { isLeader: false } : ((await response.json()) as Leader);
}

async function handleRequest(response: ServerResponse): Promise<void> {
  const { isLeader, self, token } = await fetchLeader();
  if (isLeader) response.end(`${self} leads with token ${token}\n`);
  // Close the connection, so that the client's retry is routed to the new leader.
  else response.writeHead(503, { Connection: "close" }).end("another pod leads\n");
}

const server = createServer((_, response) => void handleRequest(response));
server.listen(8080);

process.once("SIGTERM", () => {
  // The callback runs once no request is in flight, so it is safe to confirm that the work has stopped.
  server.close(() => void fetch(`${tenure}/resign`, { method: "POST" }).catch(() => null));
});
