/** The holder of the default lock as one sidecar sees it, derived from its `/cluster` and `/history` responses. */
import type { ClusterResponse, HistoryResponse } from "../ports/application.ts";

export interface Holder {
  readonly name: string;
  readonly token: number | null;
  /** How long this pod has known this holder, in ms. */
  readonly forMs: number | null;
}

export function holderOf({ standing, holderForMs }: ClusterResponse, { tenures }: HistoryResponse): Holder | null {
  const { name, isLeader, token } = standing;
  if (name === null) return null;
  const [newest] = tenures;
  const known = newest?.name === name && newest.end === "current" ? newest.token : null;
  return { name, token: isLeader ? token : known, forMs: holderForMs };
}
