/** The transitions between the phases of a pod. */
import { expect, it } from "vitest";
import { Lifecycle } from "../../../src/node/phase.ts";

it.for([
  [[], "starting", false],
  [["searching"], "searching", true],
  [["searching", "waiting"], "waiting", true],
  [["searching", "searching", "waiting", "waiting", "searching"], "searching", true],
  [["searching", "waiting", "changing", "member"], "member", false],
  [["member", "changing", "searching"], "searching", true],
  [["searching", "changing"], "changing", false],
  [["searching", "changing", "leaving", "member"], "leaving", false],
  [["member", "leaving", "changing", "searching"], "leaving", false],
  [["member", "leaving", "failed"], "failed", false],
  [["member", "changing", "failed", "searching", "leaving"], "failed", false],
] as const)("after %j, a pod is %s", ([phases, phase, needsGroup]) => {
  const lifecycle = new Lifecycle();
  for (const each of phases) lifecycle.enter(each);
  expect([lifecycle.phase, lifecycle.needsGroup]).toEqual([phase, needsGroup]);
});

it.for([
  [[], ["waiting", "changing"]],
  [["searching"], ["starting", "member"]],
  [
    ["searching", "waiting"],
    ["starting", "member"],
  ],
  [
    ["searching", "changing"],
    ["starting", "waiting"],
  ],
  [["member"], ["starting", "searching", "waiting"]],
] as const)("after %j, the diagram has no arrow to any of %j", ([phases, forbidden]) => {
  const lifecycle = new Lifecycle();
  for (const each of phases) lifecycle.enter(each);

  const { phase } = lifecycle;
  for (const next of forbidden) expect(() => lifecycle.enter(next)).toThrow(`from the phase ${phase} to ${next}`);
});
