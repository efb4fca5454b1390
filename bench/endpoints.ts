/** Loopback ports and certificates for the servers of a benchmark. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { issue, makeCa, writeTlsDir } from "../test/support/ca.ts";
import { Link } from "../test/support/link.ts";

export interface Endpoint {
  readonly listenPort: number;
  /** The port of a proxy that delays the traffic, or `listenPort` if there is no delay. */
  readonly dialPort: number;
}

/** Provides free ports, each behind a delay of `delayMs` in both directions. */
export async function withEndpoints<T>(
  count: number,
  delayMs: number,
  run: (endpoints: readonly Endpoint[]) => Promise<T>,
): Promise<T> {
  const open = (): Promise<Link[]> =>
    Promise.all(Array.from({ length: count }, () => Link.open(() => ({ minMs: delayMs, maxMs: delayMs }))));
  const [proxies, reservations] = [await open(), await open()];
  const endpoints = proxies.map((proxy, at) => {
    const listenPort = reservations[at]?.port ?? 0;
    proxy.target = { host: "127.0.0.1", port: listenPort };
    return { listenPort, dialPort: delayMs === 0 ? listenPort : proxy.port };
  });
  for (const reservation of reservations) reservation.close();
  try {
    return await run(endpoints);
  } finally {
    for (const proxy of proxies) proxy.close();
  }
}

/** Provides a temporary directory with `ca.crt`, and with `tls.crt` and `tls.key` for the name `localhost`. */
export async function withCertificates<T>(run: (directory: string) => Promise<T>): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), "tenure-bench-"));
  try {
    const ca = await makeCa();
    await writeTlsDir(directory, ca, await issue(ca, { dnsNames: ["localhost"] }));
    return await run(directory);
  } finally {
    await rm(directory, { recursive: true });
  }
}
