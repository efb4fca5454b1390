/** The holder of the lock as one sidecar knows it, put together from its answers to `/cluster` and `/history`. */
import type { ClusterResponse, HistoryResponse } from "../ports/application.ts";

export interface Holder {
  readonly name: string;
  readonly token: number | null;
  /** For how long this pod has known of it, in ms. */
  readonly forMs: number | null;
}

export function holderOf({ standing, holderForMs }: ClusterResponse, { tenures }: HistoryResponse): Holder | null {
  const { name, isLeader, token } = standing;
  if (name === null) return null;
  const [newest] = tenures;
  const known = newest?.name === name && newest.end === "current" ? newest.token : null;
  return { name, token: isLeader ? token : known, forMs: holderForMs };
}
