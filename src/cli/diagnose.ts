/**
 * What is wrong, in plain words, and what to type next.
 *
 * Nothing is said of a healthy group. Every hint can be typed as it stands, with the right namespace.
 */
import type { ClusterResponse } from "../ports/application.ts";

/** How the program is started, in the image (whose working directory holds `dist`) as in a clone. */
export const PROGRAM = "node dist/main.js";

export interface Diagnosis {
  /** A note: somebody wished it so, or it passes. */
  readonly kind: "trouble" | "note";
  readonly text: string;
  readonly hints: readonly string[];
}

/** Hints for so many pods; more would hide the rest. */
const MAX_HINTED_PODS = 3;

export function diagnose(cluster: ClusterResponse): readonly Diagnosis[] {
  return [ofPeers, ofGroup, ofNobody, ofGroupLease, ofThisPod, ofVersions].flatMap((look) => look(cluster) ?? []);
}

/** Its last log lines. */
function logsOf(pod: string): string {
  return `kubectl logs ${pod} -c tenure --tail=20`;
}

/** First, because the others may follow from it. */
function ofPeers({ faults = [] }: ClusterResponse): Diagnosis | null {
  // Both ends of a pair dial, so one address may be known by its pod's name, too.
  const isNamed = (peer: string): boolean => faults.some(({ message }) => message.startsWith(`${peer}:`));
  const [first, ...more] = faults.filter(({ peer }) => !isNamed(peer));
  if (first === undefined) return null;
  const others = more.length === 0 ? "" : `; the same or the like: ${more.map(({ peer }) => peer).join(", ")}`;
  const hints = [first.code === "tls_unusable" ? "kubectl get secrets" : "kubectl get pods -o wide"];
  return { kind: "trouble", text: `${first.peer}: ${first.message}${others}`, hints };
}

/** Everybody is there, and nobody holds. */
function ofNobody({ holder, leader, trouble, members, self, standing }: ClusterResponse): Diagnosis | null {
  if (holder !== null || leader === null || trouble !== null || standing.reason === "waiting") return null;
  const unwilling = members.filter(({ eligible }) => eligible === false).map(({ name }) => name);
  // A leader of 0.3.0 or earlier tells nobody.
  if (leader !== self && members.some(({ eligible }) => eligible === null)) {
    const text = `nobody holds the lock. ${leader} knows of every pod whether its application wants it:`;
    return { kind: "trouble", text, hints: [`kubectl exec ${leader} -c tenure -- ${PROGRAM} status`] };
  }
  if (unwilling.length < members.length) return null;
  return {
    kind: "trouble",
    text: `nobody holds the lock: no application wants it (${unwilling.join(", ")})`,
    hints: [],
  };
}

function ofGroup({ trouble, members, self, standing }: ClusterResponse): Diagnosis | null {
  const silent = members.filter(({ connected }) => !connected).map(({ name }) => name);
  if (trouble !== null) {
    const pods = silent.slice(0, MAX_HINTED_PODS).flatMap((name) => [`kubectl get pod ${name} -o wide`, logsOf(name)]);
    const hints = pods.length > 0 ? pods : ["kubectl get pods -o wide", logsOf(self)];
    return { kind: "trouble", text: trouble, hints };
  }
  if (silent.length === 0 || standing.reason === "starting") return null;
  const hints = silent.slice(0, MAX_HINTED_PODS).map((name) => `kubectl get pod ${name} -o wide`);
  return { kind: "trouble", text: `not connected from here: ${silent.join(", ")}`, hints };
}

function ofGroupLease({ groupLease, self, trouble }: ClusterResponse): Diagnosis | null {
  // It stands in the cluster's own trouble, too, where nothing else does.
  if (groupLease.trouble === null || trouble?.includes(groupLease.trouble) === true) return null;
  return { kind: "trouble", text: `the group lease is not renewed: ${groupLease.trouble}`, hints: [logsOf(self)] };
}

function ofThisPod({ standing: { reason }, self }: ClusterResponse): Diagnosis | null {
  if (reason === "draining") {
    const text =
      "this pod's application has been told to stop, and has not confirmed it. The lease is kept for it until it " +
      "does, or the drain time is over. Once it has stopped:";
    return { kind: "note", text, hints: [`kubectl exec ${self} -c tenure -- ${PROGRAM} resign`] };
  }
  if (reason !== "ineligible") return null;
  const text = 'this pod cannot become the holder until its application sends {"eligible":true} with PUT /eligibility';
  return { kind: "note", text, hints: [] };
}

function ofVersions({ members }: ClusterResponse): Diagnosis | null {
  const known = members.filter(({ version }) => version !== null);
  const byVersion = [...Map.groupBy(known, ({ version }) => version)];
  if (byVersion.length < 2) return null;
  const listed = byVersion.map(([version, having]) => `${version} on ${having.map(({ name }) => name).join(", ")}`);
  const text = `more than one version, which is right only during a rollout: ${listed.join("; ")}`;
  return { kind: "note", text, hints: [] };
}
