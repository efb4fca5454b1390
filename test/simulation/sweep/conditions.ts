/** Each history is played under every combination of these conditions. */
export const CONDITIONS = {
  /**
   * Why the first leader has a long lease: it has stalled, it has stalled again in view of its followers, which
   * therefore stretch their leases too, or a rollout is shortening the configured lease.
   */
  lease: ["stretched", "stretched-twice", "shortened"],
  /** The old holder is cut off from its peers and the API server, or its whole pod is frozen. */
  absence: ["cut", "frozen"],
  /** With drift, the old holder's clock is slow, and those of its successors are fast. */
  clocks: ["exact", "slow-leader", "fast-leader"],
} as const;

export type Conditions = { readonly [Name in keyof typeof CONDITIONS]: (typeof CONDITIONS)[Name][number] };
