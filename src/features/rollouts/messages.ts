/** The verdicts on revisions, which arrive both from peers and from the disk. */
import * as v from "valibot";
import { MAX_POD_REVISION_LENGTH, MAX_REVISIONS, MAX_VERDICT_REASON_LENGTH } from "../../base/limits.ts";
import { type RevisionRecord, VERDICTS } from "./rules/verdicts.ts";
import { workloadName } from "../programs/messages.ts";
import { count, list, nameSchema, type Schema } from "../../schemas/state.ts";

export const podRevision = v.pipe(v.string(), v.minLength(1), v.maxLength(MAX_POD_REVISION_LENGTH));

const record: Schema<RevisionRecord> = v.object({
  revision: podRevision,
  workload: workloadName,
  verdict: v.picklist(VERDICTS),
  reason: v.nullable(v.pipe(v.string(), v.minLength(1), v.maxLength(MAX_VERDICT_REASON_LENGTH))),
  pod: v.nullable(nameSchema),
  token: count,
  serial: count,
  trials: count,
  recency: count,
});

export const verdictList = list(record, 0, MAX_REVISIONS);
