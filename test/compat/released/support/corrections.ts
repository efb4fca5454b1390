import { readNames } from "../../../../scripts/release/names.ts";

const PUBLISHED_IMAGE = {
  facts: /^chart value image\.repository by default: tenure, now ghcr\.io\/[\w-]+\/tenure$/u,
  reason: "No registry had the old default. `npm run set-owner` replaces it with the published image.",
};

/**
 * Recorded facts about released versions that no longer hold, each with the reason why that is not a breaking change.
 */
export const CORRECTIONS: readonly { readonly facts: RegExp; readonly reason: string }[] = [
  {
    facts: /^command transfer ends with 3/u,
    reason: "If the sidecar exits during the handover, later releases exit with 0, because the lock has been released.",
  },
  {
    facts: /^command status --(?:port|replicas): /u,
    reason: "These are flags of `dev`, which the record of 0.6.0 attributes to `status` by mistake.",
  },
  {
    facts: /^setting TENURE_PRIORITY_MAP takes (?:0|100): /u,
    reason: "The record of 0.7.0 mistakes the bounds of each priority for whole values, which 0.7.0 rejects too.",
  },
  {
    facts: /^(?:POST \/(?:init|rescue) (?!409 )|command (?:init|rescue) ends with 0)/u,
    reason:
      "Groups bootstrap and recover automatically, so these commands have nothing to do, and respond accordingly.",
  },
  {
    facts: /^(?:log event (?:formationGivenUp|rescued)|rule TenureRescueNeeded): gone/u,
    reason: "These events no longer occur, because a group never needs a manual rescue.",
  },
  ...(readNames().repository === null ? [] : [PUBLISHED_IMAGE]),
  {
    facts: /^chart value .* by default: .*, now nothing$/u,
    reason: "The chart still accepts the value, and uses its current behavior if the value is absent.",
  },
  {
    facts: /^chart value networkPolicy.enabled by default: true, now false$/u,
    reason: "The policy opened ports that the namespace's own policies had closed.",
  },
  {
    facts: /^chart value stopping.drainTimeout by default: 10s, now $/u,
    reason: "The empty value still means 10s, except that a singleton now has as long to stop as in a pod deletion.",
  },
  {
    facts: /^chart value tls.mode by default: auto, now chart$/u,
    reason: "The choice of `auto` depended on the cluster. A release that uses cert-manager keeps its certificates.",
  },
];
