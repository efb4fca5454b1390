/** `message`: injects an arbitrary message, such as a delayed or forged one, or one from a non-member. */
import { unreachable } from "../../../src/base/assert.ts";
import { logIndex } from "../../../src/base/types.ts";
import type { Message } from "../../../src/core/raft/message.ts";
import { baseOf, noop } from "../../support/entries.ts";
import * as messages from "../../support/messages.ts";
import { type Args, configurationNamed, memberNamed, numberOf, ScriptError } from "../harness/args.ts";
import type { Verb } from "../harness/verb.ts";

export const message: Verb = {
  usage:
    "message m0 m1 KIND term=N [last=I/T] [priority=P] [granted=true] [remaining=MS] [round=R]" +
    " [prev=I/T] [entries=I/T,I/T] [commit=I] [lease=MS] [holding=I] [accepted=true] [match=I]" +
    " [at=I/T] [config=m0,m1+m2] [end=I] [left=MS] [origin=BOOT_ID@MS]" +
    " -- delivers immediately from m0 to m1; omitted fields default to 0, none or true",
  run(world, args) {
    const from = memberNamed(args.positional("sender"));
    const node = world.node(args.positional("receiver"));
    world.step(node, { kind: "message", from, message: messageOf(args) });
  },
};

function messageOf(args: Args): Message {
  const argument = args.positional("kind");
  const kind = messages.MESSAGE_KINDS.find((known) => known === argument);
  if (kind === undefined) throw new ScriptError(`unknown message kind: ${argument}`);
  const term = args.number("term", 0);
  switch (kind) {
    case "preVoteRequest":
      return messages.preVoteRequest(term, ...position(args, "last"), args.number("priority", 0));
    case "preVoteReply":
      return messages.preVoteReply(term, args.flag("granted", true));
    case "voteRequest":
      return messages.voteRequest(term, ...position(args, "last"));
    case "voteReply":
      return messages.voteReply(term, args.flag("granted", true), args.number("remaining", 0));
    case "appendRequest":
      return appendRequestOf(term, args);
    case "appendReply":
      return messages.appendReply(term, {
        round: args.number("round", 0),
        accepted: args.flag("accepted", true),
        matchIndex: args.number("match", 0),
        eligible: args.flag("eligible", true),
        priority: args.number("priority", 0),
      });
    case "installSnapshot":
      return installSnapshotOf(term, args);
    case "handover":
      return handoverOf(term, args);
    default:
      return unreachable(kind);
  }
}

function appendRequestOf(term: number, args: Args): Message {
  const [prevIndex, prevTerm] = position(args, "prev");
  return messages.appendRequest(term, {
    round: args.number("round", 0),
    prevIndex,
    prevTerm,
    entries: entriesOf(args.option("entries") ?? ""),
    commitIndex: args.number("commit", 0),
    leaseDurationMs: args.number("lease", 1_100),
    holding: args.numberOrNull("holding"),
  });
}

/** Builds a snapshot without tenures or removed members. */
function installSnapshotOf(term: number, args: Args): Message {
  const [index, lastTerm] = position(args, "at");
  const configuration = configurationNamed(args.option("config") ?? "m0,m1,m2");
  const snapshot = { ...baseOf(configuration, index, lastTerm), removed: [], lock: [] };
  return messages.installSnapshot(term, snapshot, args.number("round", 0));
}

function handoverOf(term: number, args: Args): Message {
  const [bootId = "", at = ""] = (args.option("origin") ?? "0@0").split("@");
  return messages.handover(term, {
    round: args.number("round", 0),
    lastIndex: logIndex(args.number("end", 0)),
    leaseLeftMs: args.number("left", 0),
    origin: messages.originAt(numberOf(at), numberOf(bootId)),
  });
}

/** Parses an option of the form `index/term`. */
function position(args: Args, key: string): readonly [number, number] {
  const [index = "", term = ""] = (args.option(key) ?? "0/0").split("/");
  return [numberOf(index), numberOf(term)];
}

function entriesOf(text: string) {
  return text
    .split(",")
    .filter((part) => part !== "")
    .map((part) => {
      const [index = "", term = ""] = part.split("/");
      return noop(numberOf(index), numberOf(term));
    });
}
