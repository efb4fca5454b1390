/** The messages that renew a follower's promise (L2): an append, or a snapshot sent instead (Raft paper, figure 13). */
import type { AppendRequest, InstallSnapshot, Message } from "../../../src/core/raft/message.ts";

export type Append = AppendRequest | InstallSnapshot;

export function isAppend(message: Message): message is Append {
  return message.kind === "appendRequest" || message.kind === "installSnapshot";
}
