/** Starts a group of real sidecars as the chart does: with mutual TLS and the default timing. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LocalGroup } from "../test/support/local-group.ts";
import { redirectEnv } from "../test/support/redirect-connections.ts";
import { MAIN } from "../test/support/sidecar.ts";
import { type Endpoint, withEndpoints } from "./endpoints.ts";

export interface GroupOptions {
  readonly size?: number;
  readonly env?: Readonly<Record<string, string>>;
  /** The delay in each direction between two sidecars. */
  readonly delayMs?: number;
  /** The bundle to run instead of dist/main.js. */
  readonly main?: string;
  /** A wrapper for each sidecar. */
  readonly command?: readonly string[];
}

export async function withGroup<T>(
  run: (group: LocalGroup) => Promise<T>,
  { size = 3, env = {}, delayMs = 0, main = MAIN, command = [] }: GroupOptions = {},
): Promise<T> {
  const start = async (envOf: (name: string) => Readonly<Record<string, string>>): Promise<T> => {
    const program = { main: () => main, command: () => command };
    const group = await LocalGroup.start({ size, secure: true, defaultTiming: true, env: envOf, ...program });
    try {
      return await run(group);
    } finally {
      await group.stop();
    }
  };
  if (delayMs === 0) return start(() => env);
  return withEndpoints(size, delayMs, (endpoints) =>
    withRedirects(endpoints, (file) =>
      start((name) => {
        const endpoint = endpoints[Number(name.split("-").at(-1))];
        return { ...env, ...redirectEnv(file), TENURE_PEER_PORT: String(endpoint?.listenPort) };
      }),
    ),
  );
}

/** A sidecar advertises the port on which it listens, so its peers have to be redirected to the proxy. */
async function withRedirects<T>(endpoints: readonly Endpoint[], run: (file: string) => Promise<T>): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), "tenure-links-"));
  try {
    const file = join(directory, "redirects.json");
    const redirects = endpoints.map(({ listenPort, dialPort }) => [`127.0.0.1:${listenPort}`, dialPort]);
    await writeFile(file, JSON.stringify(Object.fromEntries(redirects)));
    return await run(file);
  } finally {
    await rm(directory, { recursive: true });
  }
}
