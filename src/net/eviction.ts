/**
 * Connections that anybody may open, up to a number. When there is one too many, the oldest goes of the address that
 * has the most of them: a stranger crowds out itself, not others.
 */
export interface Evictable {
  /** Where it comes from. */
  readonly address: string;
}

/** Who has to go. `visitors` begins with the oldest. */
export function pickEvictionVictim<T extends Evictable>(visitors: Iterable<T>): T | undefined {
  let most: readonly T[] = [];
  for (const group of Map.groupBy(visitors, ({ address }) => address).values()) {
    if (group.length > most.length) most = group;
  }
  return most[0];
}

/** The address of the other end: that of an IPv4 client as such, also on a port that takes both families. */
export function addressOf({ remoteAddress }: { readonly remoteAddress?: string | undefined }): string {
  return (remoteAddress ?? "an unknown address").replace(/^::ffff:/, "");
}
