/** Binds a server to a TCP address or a Unix socket path. */
import { once } from "node:events";
import type { ListenOptions, Server } from "node:net";
import { messageOf, systemCodeOf, TenureError } from "../../base/errors.ts";

/** The errors from binding to "::" on a machine without IPv6. */
const NO_IPV6: ReadonlySet<string | null> = new Set(["EAFNOSUPPORT", "EADDRNOTAVAIL"]);

/**
 * Returns the bound port, or 0 for a Unix socket. "::" listens on IPv4 and IPv6, and falls back to IPv4 if IPv6 is
 * unavailable. Throws `listen_failed`, in which case the server is not listening.
 */
export async function listen(server: Server, where: ListenOptions): Promise<number> {
  try {
    server.listen(where);
    await once(server, "listening");
  } catch (error) {
    if (where.host === "::" && NO_IPV6.has(systemCodeOf(error))) return listen(server, { ...where, host: "0.0.0.0" });
    const location = where.path ?? `${where.host}:${where.port}`;
    throw new TenureError("listen_failed", `cannot listen on ${location}: ${messageOf(error)}`, { cause: error });
  }
  const address = server.address();
  return typeof address === "object" && address !== null ? address.port : 0;
}
