/**
 * The eviction policy for ports that limit their number of connections. When the limit is exceeded, the oldest
 * connection from the address with the most connections is closed. A client that floods the port therefore evicts only
 * its own connections.
 */
export interface Evictable {
  /** The remote address. */
  readonly address: string;
}

/** Returns the first connection of the owner that has the most. Order `connections` by age, or by their value. */
export function pickEvictionVictim<T extends Evictable>(
  connections: Iterable<T>,
  ownerOf: (connection: T) => string | null = ({ address }) => address,
): T | undefined {
  let largestGroup: readonly T[] = [];
  for (const group of Map.groupBy(connections, ownerOf).values()) {
    if (group.length > largestGroup.length) largestGroup = group;
  }
  return largestGroup[0];
}

/** Returns the remote address. An IPv4-mapped address, as reported on a dual-stack port, is converted to plain IPv4. */
export function addressOf({ remoteAddress }: { readonly remoteAddress?: string | undefined }): string {
  return (remoteAddress ?? "an unknown address").replace(/^::ffff:/, "");
}
