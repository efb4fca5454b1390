/** Runs one Redis server with TLS as a baseline. It has no replica and no persistence, which is its fastest form. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { withCertificates, withEndpoints } from "./endpoints.ts";

export interface Redis {
  readonly port: number;
  readonly caFile: string;
}

/** @param delayMs The delay in each direction between a client and the server. */
export function withRedis<T>(run: (redis: Redis) => Promise<T>, delayMs = 0): Promise<T> {
  return withCertificates((directory) =>
    withEndpoints(1, delayMs, async ([endpoint]) => {
      const options = [
        ["--bind", "127.0.0.1", "--port", "0", "--tls-port", String(endpoint?.listenPort), "--save", ""],
        ["--tls-cert-file", "tls.crt", "--tls-key-file", "tls.key", "--tls-auth-clients", "no"],
      ];
      const server = spawn("redis-server", options.flat(), { cwd: directory, stdio: ["ignore", "pipe", "inherit"] });
      const exited = once(server, "exit");
      try {
        for await (const line of createInterface({ input: server.stdout })) {
          if (line.includes("Ready to accept connections")) {
            return await run({ port: endpoint?.dialPort ?? 0, caFile: join(directory, "ca.crt") });
          }
        }
        throw new Error("redis-server exited during startup");
      } finally {
        server.kill("SIGKILL");
        await exited;
      }
    }),
  );
}
