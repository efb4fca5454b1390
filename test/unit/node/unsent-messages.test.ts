import { expect, it } from "vitest";
import { monotonicMs } from "../../../src/base/types.ts";
import { UnsentMessages } from "../../../src/node/unsent-messages.ts";
import { memberAt } from "../../support/cluster.ts";
import { appendReply, appendRequest, voteRequest } from "../../support/messages.ts";
import { H } from "../../support/timing.ts";

const PEER = memberAt(1);
const [LATEST, REPLY] = [appendRequest(1, { round: 2 }), appendReply(1)];

it.each([
  { when: "promptly", afterMs: 2 * H, isLeader: true, expected: [LATEST, REPLY] },
  { when: "after this node has stepped down", afterMs: H, isLeader: false, expected: [REPLY] },
  { when: "late", afterMs: 2 * H + 1, isLeader: true, expected: [] },
])("a connection that opens $when gets the messages that still apply, once", ({ afterMs, isLeader, expected }) => {
  const sent: unknown[] = [];
  let [nowMs, isConnected] = [0, false];
  const transport = {
    connectedId: () => (isConnected ? PEER.id : null),
    send: (_: unknown, message: unknown) => isConnected && sent.push(message) > 0,
  };
  const unsent = new UnsentMessages(transport, { monotonic: () => monotonicMs(nowMs) }, H);
  for (const message of [appendRequest(1, { round: 1 }), LATEST, voteRequest(1), REPLY]) unsent.send(PEER, message);
  unsent.send(memberAt(2), LATEST);
  [nowMs, isConnected] = [afterMs, true];
  unsent.onConnected(PEER.id, isLeader);
  unsent.onConnected(PEER.id, isLeader);
  expect(sent).toEqual(expected);
});
