/** What a dial of the ring shows. */

export interface Dial {
  readonly name: string;
  /** A short description, such as the pod's role. */
  readonly note: string;
  readonly detail: string;
  /** `acts`: the pod's application may act now. `calm`: the normal state. `off`: the pod is unreachable. */
  readonly tone: "acts" | "calm" | "off" | "trouble";
  /** The remaining fractions of the lease and of the promise, from 0 to 1. */
  readonly lease: number;
  readonly promise: number;
}

export const ROLE_LABELS: Readonly<Record<string, string>> = {
  leader: "leader",
  follower: "follower",
  preCandidate: "candidate",
  candidate: "candidate",
  learner: "learner",
};
