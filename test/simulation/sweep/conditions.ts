/** Each history is played under every combination of these conditions. */
export const CONDITIONS = {
  /**
   * The first leader has the default lease, or a short stall has doubled it. Otherwise its lease is four times as long:
   * it has stalled, it has stalled again in view of its followers, which therefore stretch their leases too, or a
   * rollout is shortening the configured lease.
   */
  lease: ["default", "doubled", "stretched", "stretched-twice", "shortened"],
  /** The old holder is cut off from its peers and the API server, or its whole pod is frozen. */
  absence: ["cut", "frozen"],
  /** With drift, the old holder's clock is slow, and those of its successors are fast. */
  clocks: ["exact", "slow-leader", "fast-leader"],
} as const;

export type Conditions = { readonly [Name in keyof typeof CONDITIONS]: (typeof CONDITIONS)[Name][number] };

/** The first leader's lease, as a multiple of the default. */
export const LEASE_FACTORS: Readonly<Record<Conditions["lease"], number>> = {
  default: 1,
  doubled: 2,
  stretched: 4,
  "stretched-twice": 4,
  shortened: 4,
};
