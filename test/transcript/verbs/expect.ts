/** `expect`: asserts on the state. Expectations are also checked while transcripts are being recorded. */
import { unreachable } from "../../../src/base/assert.ts";
import { type Args, numberOf, ScriptError } from "../harness/args.ts";
import { selectorOf, selects } from "../harness/network.ts";
import type { Node } from "../harness/node.ts";
import { describeConfiguration, ms, nameOf } from "../harness/trace.ts";
import type { Verb } from "../harness/verb.ts";
import type { World } from "../harness/world.ts";

const SUBJECTS = [
  "holder",
  "leader",
  "role",
  "term",
  "vote",
  "log",
  "commit",
  "config",
  "committed",
  "removed",
  "snapshot",
  "token",
  "names",
  "promise",
  "revoked",
  "flights",
] as const;
type ValueSubject = Exclude<(typeof SUBJECTS)[number], "holder" | "leader" | "promise" | "flights">;

export const expectation: Verb = {
  usage:
    "expect holder|leader m0|none -- and no other member; expect role|term|vote|commit|token|names m0 VALUE;" +
    " expect log m0 1,1,2 -- the terms after the snapshot; expect config|committed m0 m0,m1+m2 -- voters+learners;" +
    " expect removed m0 m2,m1; expect snapshot m0 9/2|none -- the latest one on disk;" +
    " expect promise m0 [min=MS] [max=MS]; expect revoked m0 true|false;" +
    " expect flights COUNT [from=m0] [to=m1] [kind=...]",
  run(world, args) {
    const argument = args.positional("subject");
    const subject = SUBJECTS.find((known) => known === argument);
    if (subject === undefined) throw new ScriptError(`unknown subject: ${argument}`);
    if (subject === "promise") return expectPromise(world, args);
    if (subject === "flights") return expectFlights(world, args);
    if (subject === "holder" || subject === "leader")
      return expectEqual(namesOf(world, subject), args.positional("members"));
    const node = world.node(args.positional("member"));
    expectEqual(valueOf(world, subject, node), args.positional("value"));
  },
};

function expectEqual(actual: string, expected: string): void {
  if (actual !== expected) throw new ScriptError(`actual: ${actual}`);
}

function namesOf(world: World, subject: "holder" | "leader"): string {
  const names = subject === "holder" ? world.holders : world.leaders;
  return names.length === 0 ? "none" : names.join(",");
}

function valueOf(world: World, subject: ValueSubject, node: Node): string {
  const view = node.view(world.nowMs);
  switch (subject) {
    case "role":
      return view.role;
    case "term":
      return String(view.term);
    case "vote":
      return nameOf(node.disk.hardState.votedFor);
    case "log":
      return node.disk.entries.map((entry) => entry.term).join(",") || "-";
    case "commit":
      return String(view.commitIndex);
    case "config":
      return describeConfiguration(node.core.configuration);
    case "committed":
      return describeConfiguration(node.core.committedConfiguration);
    case "removed":
      return node.core.removed.map(nameOf).join(",") || "none";
    case "snapshot":
      return snapshotOf(node);
    case "token":
      return String(view.held?.tenure.token ?? "none");
    case "names":
      return view.current?.holder.name ?? "none";
    case "revoked":
      return String(view.revoked);
    default:
      return unreachable(subject);
  }
}

function snapshotOf({ disk: { snapshot } }: Node): string {
  return snapshot === null ? "none" : `${snapshot.index}/${snapshot.term}`;
}

function expectPromise(world: World, args: Args): void {
  const remainingMs = world.node(args.positional("member")).promisedMs(world.nowMs);
  const [min, max] = [args.number("min", 0), args.number("max", Number.POSITIVE_INFINITY)];
  if (remainingMs < min || remainingMs > max) throw new ScriptError(`actual: ${ms(remainingMs)} ms`);
}

function expectFlights(world: World, args: Args): void {
  const count = numberOf(args.positional("count"));
  const selector = selectorOf(args);
  const inFlight = world.network.flights.filter((flight) => selects(selector, flight)).length;
  expectEqual(String(inFlight), String(count));
}
