/**
 * Preloaded into a sidecar to redirect its outbound connections through proxies. The JSON file named by the CABLES
 * variable maps each `host:port` to a loopback port; the key `else` is the default.
 */
import { readFileSync } from "node:fs";
import { Socket } from "node:net";

export type Redirects = Readonly<Record<string, number>>;

/** Redirects every connection to loopback port 1, where no server listens. */
export const REDIRECT_NOWHERE: Redirects = { else: 1 };

/** The environment variables that preload this module into a sidecar. */
export function redirectEnv(file: string): Record<string, string> {
  return { NODE_OPTIONS: `--import=${import.meta.url}`, CABLES: file };
}

const file = process.env["CABLES"];
const dial = Reflect.get(Socket.prototype, "connect") as (...args: readonly unknown[]) => unknown;

function redirect(from: string, options: { host?: unknown; port: unknown }): void {
  const redirects = JSON.parse(readFileSync(from, "utf8")) as Redirects;
  const port = redirects[`${String(options.host)}:${String(options.port)}`] ?? redirects["else"];
  if (port !== undefined) Object.assign(options, { host: "127.0.0.1", port });
}

if (file !== undefined) {
  Reflect.set(Socket.prototype, "connect", function connect(this: Socket, ...args: readonly unknown[]): unknown {
    const [first] = args;
    // net.connect() passes its options in an array.
    const options: unknown = Array.isArray(first) ? first[0] : first;
    if (typeof options === "object" && options !== null && "port" in options) redirect(file, options);
    return Reflect.apply(dial, this, args);
  });
}
