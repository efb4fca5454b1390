/**
 * How far apart the members of a group run (docs/internals/membership.md#spreading-the-votes). A member without a
 * location counts toward no node or zone. No safety rule depends on this module.
 */
import type { Location } from "../../base/types.ts";
import { domainOf, LEVELS } from "../group-lease/census.ts";

type Locations = readonly (Location | undefined)[];

/** A shared zone weighs more than a shared node, because voters that survive any zone's loss survive any node's too. */
export function closeness(a: Location | undefined, b: Location | undefined): number {
  if (a === undefined || b === undefined) return 0;
  const sharesNode = a.node === b.node;
  // Pods on one node are in the same zone, even if they do not know its name.
  const sharesZone = sharesNode || (a.zone !== null && a.zone === b.zone);
  return 2 * Number(sharesZone) + Number(sharesNode);
}

/** Whether the group would lose its quorum with the node or the zone of this location. */
export function holdsMajority(location: Location | undefined, voters: Locations): boolean {
  return countMajorities(location, voters) > 0;
}

/** 2 if both the node and the zone of this location have a majority of the votes, 1 if either has, and otherwise 0. */
export function countMajorities(location: Location | undefined, voters: Locations): number {
  return LEVELS.filter((level) => votesAt(location, level, voters) > shareOf(voters)).length;
}

/** 2 if one node and one zone have all of the votes, 1 if either has, and otherwise 0. */
export function concentration(voters: Locations): number {
  return LEVELS.filter((level) => votesAt(voters[0], level, voters) === voters.length).length;
}

function votesAt(location: Location | undefined, level: keyof Location, voters: Locations): number {
  const name = location?.[level] ?? null;
  return name === null ? 0 : voters.filter((voter) => voter?.[level] === name).length;
}

/**
 * If a zone or a node has a majority of the votes, and would have one with any other choice among these members, this
 * lists the zones or nodes that need no further member. There are at most two of each.
 */
export function crowdedDomains(voters: Locations, members: Locations): readonly string[] {
  const share = shareOf(voters);
  if (share === 0 || !voters.some((voter) => holdsMajority(voter, voters))) return [];
  return LEVELS.flatMap((level) => {
    const names = members.flatMap((member) => domainOf(member, level) ?? []);
    const domains = [...Map.groupBy(names, (name) => name)];
    const seats = domains.reduce((sum, [, { length }]) => sum + Math.min(length, share), 0);
    return seats > 2 * share ? [] : domains.flatMap(([name, { length }]) => (length >= share ? name : []));
  }).toSorted();
}

/** The number of votes that the group can lose. */
function shareOf(voters: Locations): number {
  return Math.floor((voters.length - 1) / 2);
}
