/** Removes what revision 5 added to job records and their messages, for a peer of revision 4. */
import { type JobOperation, type JobResult, needsOutcomes } from "../job-records/operation.ts";
import { withoutDetails } from "../job-records/table.ts";
import { type SnapshotMessage, withJobs } from "../ports/snapshot-parts.ts";
import type { PeerMessage } from "../ports/transport.ts";
import type { Entry } from "../raft/entry.ts";

/** Returns null for a batch that the peer would reject. Its sender repeats it without the new operations. */
export function withoutOutcomes(message: PeerMessage): PeerMessage | null {
  if (message.kind === "appendRequest") return { ...message, entries: message.entries.map(downgradeEntry) };
  if (message.kind === "installSnapshot" || message.kind === "joinAccepted") return downgradeSnapshot(message);
  if (message.kind === "snapshotPart") return { ...message, jobs: message.jobs.map(withoutDetails) };
  if (message.kind === "jobReply") return { ...message, results: message.results.map(downgradeResult) };
  if (message.kind !== "jobRequest") return message;
  const { wallMs: _, operations, ...request } = message;
  return operations.some(needsOutcomes) ? null : { ...request, operations: operations.map(downgradeOperation) };
}

function downgradeEntry(entry: Entry): Entry {
  if (entry.kind !== "noop" || entry.job === undefined) return entry;
  return { ...entry, job: { ...entry.job, record: withoutDetails(entry.job.record) } };
}

function downgradeSnapshot(message: SnapshotMessage): SnapshotMessage {
  return withJobs(message, (message.snapshot.jobs ?? []).map(withoutDetails));
}

function downgradeResult(result: JobResult): JobResult {
  return result.kind === "duplicate" ? { kind: result.kind, pod: result.pod } : result;
}

function downgradeOperation(operation: JobOperation): JobOperation {
  if (operation.kind === "restore") return { ...operation, record: withoutDetails(operation.record) };
  if (operation.kind !== "claim") return operation;
  const { kind, name, run, calledAt, startedAt, keepMs, dueAt } = operation;
  return { kind, name, run, calledAt, startedAt, keepMs, dueAt };
}
