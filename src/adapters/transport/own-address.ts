/** Determines the address that this node advertises to its peers. */
import { networkInterfaces } from "node:os";

/**
 * `host` is the listen address. A specific address is returned unchanged. For a wildcard, returns the machine's first
 * external address. Link-local addresses are skipped, because they are unusable without a zone.
 */
export function reachableHost(host: string, interfaces = networkInterfaces()): string {
  if (host !== "::" && host !== "0.0.0.0") return host;
  const all = Object.values(interfaces).flatMap((each) => each ?? []);
  const external = all.find((each) => {
    if (each.internal) return false;
    return each.family === "IPv4" || (host === "::" && each.scopeid === 0);
  });
  return external?.address ?? "127.0.0.1";
}
