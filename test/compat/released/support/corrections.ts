/** Released facts that do not hold any more, each for a reason that is no break. */
export const CORRECTIONS: readonly { readonly facts: RegExp; readonly reason: string }[] = [
  {
    facts: /^command transfer ends with 3/u,
    reason: "Where the sidecar stops as it hands over, the later release ends with 0: the lock is released.",
  },
  {
    facts: /^(?:POST \/(?:init|rescue) (?!409 )|command (?:init|rescue) ends with 0)/u,
    reason: "Groups form and heal by themselves, so there is nothing that these could do. The answer says so.",
  },
  {
    facts: /^(?:log event (?:formationGivenUp|rescued)|rule TenureRescueNeeded): gone/u,
    reason: "It does not happen any more: nobody has to rescue a group.",
  },
  {
    facts: /^chart value .* by default: .*, now nothing$/u,
    reason: "The chart takes the value, and without it does as it does today.",
  },
  {
    facts: /^chart value networkPolicy.enabled by default: true, now false$/u,
    reason: "It opened ports that a namespace had closed.",
  },
  {
    facts: /^chart value tls.mode by default: auto, now chart$/u,
    reason: "What `auto` chose depended on the cluster; a release that has cert-manager's certificates keeps them.",
  },
];
