/** The phases from which a pod does not return. */
import { expect, it } from "vitest";
import { Lifecycle } from "../../../src/node/phase.ts";

it.for([
  [[], "starting", false],
  [["searching"], "searching", true],
  [["searching", "waiting"], "waiting", true],
  [["searching", "changing"], "changing", false],
  [["changing", "leaving", "member"], "leaving", false],
  [["member", "leaving", "changing", "searching"], "leaving", false],
  [["member", "leaving", "failed"], "failed", false],
  [["changing", "failed", "searching", "leaving"], "failed", false],
] as const)("after %j, a pod is %s", ([phases, phase, needsGroup]) => {
  const lifecycle = new Lifecycle();
  for (const each of phases) lifecycle.enter(each);
  expect([lifecycle.phase, lifecycle.needsGroup]).toEqual([phase, needsGroup]);
});
