/**
 * The captions that explain events, each with the protocol rule that applies. A caption stays visible for a while, so
 * it describes its event and the rule, and predicts nothing that another fault could prevent.
 */
import type { NodeEvent } from "../src/ports/observer.ts";
import type { PodState, Caption } from "./recorded.ts";

export const API_DOWN: Caption = {
  text: "The API server is unavailable. A leader can continue until the group lease expires.",
  rule: "G4",
};
export const API_RESTORED: Caption = { text: "The API server is back, so the group lease can be renewed.", rule: "G3" };

/** Possible only if a clock exceeds the drift bound. */
export const TWO_HOLDERS: Caption = {
  text: "Two pods may act at once, because a clock has exceeded the drift bound. The store rejects the older token.",
  rule: "fence",
};

/** Shown while there is no recent event. */
export function captionOfState(holders: number): Caption {
  if (holders > 1) return TWO_HOLDERS;
  return holders === 1
    ? { text: "The holder's lease is extended whenever a quorum acknowledges a heartbeat.", rule: "L1" }
    : { text: "No pod may act. To hold the lock, a pod needs a quorum of its group, and the group lease.", rule: "G4" };
}

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(ms < 950 ? 2 : 1)} s`;

/** @param previous The highest token that an application has received, or 0 if there is none. */
function describeToken(token: number, previous: number): string {
  return previous === 0 ? `token ${token}` : `token ${token}, which is higher than the last holder's ${previous}`;
}

/** @param before The last recorded state of the pod. */
export function captionOfEvent(
  name: string,
  event: NodeEvent,
  before: PodState | null,
  isGroupLeaseExpired: boolean,
  previousToken: number,
): Caption | null {
  // The events that a pod emits as it resumes describe things that happened while it was frozen.
  if (before?.phase === "paused") return null;
  switch (event.kind) {
    case "holding":
      return { text: `${name} acquires the lock with ${describeToken(event.token, previousToken)}.`, rule: "L6" };
    case "waiting":
      if (event.waitMs < 1) return null;
      return {
        text: `${name} wins the election and waits ${seconds(event.waitMs)} for the previous leader's lease to expire.`,
        rule: "L5",
      };
    case "lapsed":
      if (isGroupLeaseExpired) return { text: `The group lease has expired, so ${name} loses the lock.`, rule: "G4" };
      return { text: `${name} could not renew its lease in time and loses the lock.`, rule: "L1" };
    case "released":
      return { text: `${name} releases the lock and cannot reacquire it in this term.`, rule: "L7" };
    case "transferStarted":
      return {
        text: `${name} hands over its term to ${event.target}, which becomes leader if the message arrives.`,
        rule: "L7",
      };
    case "draining":
      return { text: `${name} notifies its application to finish its work.`, rule: "L7" };
    case "roleChanged":
      if (event.role !== "follower" || before?.role !== "leader" || before.term !== event.term) return null;
      return { text: `${name} has lost its quorum and steps down.`, rule: "L8" };
    case "founded":
      if (event.withTicket === true)
        return { text: `${name} has waited out its pledge, and bootstraps a new group with its ticket.`, rule: "R3" };
      return {
        text: `The group lease has expired without being renewed. ${name} bootstraps a new group.`,
        rule: "G6",
      };
    case "joined":
      return { text: `${name} joins the group as a new member.`, rule: "members" };
    case "groupOver":
      return {
        text: `${name} learns that its group has ended. It discards its state to join the next group.`,
        rule: "G5",
      };
    default:
      return null;
  }
}

export function captionOfChange(name: string, before: PodState, state: PodState, nowMs: number): Caption | null {
  const mayAct = before.actsUntilMs > nowMs;
  if (state.phase !== before.phase) {
    if (state.phase === "dead") {
      const event = state.isDeleted ? `${name} is deleted with its disk.` : `${name}'s sidecar has crashed.`;
      return { text: mayAct ? `${event} Other pods must wait for its application's deadline.` : event, rule: "L5" };
    }
    if (before.isDeleted) return { text: `A new pod replaces ${name}, with an empty disk.`, rule: "members" };
    if (before.phase === "dead")
      return { text: `${name} restarts and honors any promise that it may have made before the crash.`, rule: "L4" };
    if (state.phase === "paused")
      return { text: `${name} is frozen, and ${mayAct ? "cannot renew its lease" : "sends no replies"}.`, rule: "L1" };
    if (before.phase === "paused") {
      const outcome = before.actsUntilMs > 0 && !mayAct ? " Its lease has expired." : "";
      return { text: `${name} resumes and checks its clock before doing anything else.${outcome}`, rule: "L1" };
    }
  }
  if (state.isIsolated && !before.isIsolated)
    return { text: `${name} is partitioned from the other pods. Only a quorum can renew a lease.`, rule: "L1" };
  if (before.isIsolated && !state.isIsolated) return { text: `${name} is reconnected to a peer.`, rule: "L5" };
  return null;
}

/** The playground's pods are configured with a drift bound of 10%. */
export function captionOfClock(name: string, rate: number): Caption {
  const percent = Math.round((1 - rate) * 100);
  const clock = `${name}'s clock is ${percent}% slow`;
  const within = `${clock}, which is within the drift bound. Leases still expire before the promises do.`;
  const beyond = `${clock}. The drift bound is 10%, so safety is no longer guaranteed. Try partitioning it.`;
  const text = percent === 0 ? `${name}'s clock is accurate again.` : percent <= 10 ? within : beyond;
  return { text, rule: "clocks" };
}
