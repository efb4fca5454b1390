/** Which named-lock messages a TLS connection drops when many are written in one turn of the event loop. */
import { expect, it, onTestFinished } from "vitest";
import {
  MAX_CLIENT_LENGTH,
  MAX_JOB_RECORDS,
  MAX_LOCK_NAME_BYTES,
  MAX_LOCK_ROWS,
  MAX_LOCKS,
  MAX_MEMBERS,
  MAX_SHARED_LOCKS,
  MAX_TRANSFERRED_WAITERS,
} from "../../../../src/base/limits.ts";
import { fencingToken, term } from "../../../../src/base/types.ts";
import type { LockTableChunk, LockTableRow } from "../../../../src/features/locks/protocol/message.ts";
import type { Transport } from "../../../../src/ports/transport.ts";
import { appendRequest } from "../../../support/messages.ts";
import { tlsFixture } from "../../../support/transport-fixture.ts";
import { localPeer, peerAt, Recorder } from "../../../support/transport-recorder.ts";
import { reportOf } from "../../features/locks/protocol/support/fixture.ts";

const LONG_MS = 1_234.567_890_123_456_7;

/** JSON doubles each of these characters. */
const longName = (nth: number): string => String(nth).padEnd(MAX_LOCK_NAME_BYTES, '"');

/** A lock that is in use has the longest holder and all waiters. The others are retained for a keep time. */
function longestRow(nth: number): LockTableRow {
  const holder = { peer: MAX_MEMBERS - 1, token: fencingToken(Number.MAX_SAFE_INTEGER) };
  if (nth >= MAX_LOCKS) {
    return { name: longName(nth), holder: { ...holder, assignee: null, retained: true }, kept: null, waiting: [] };
  }
  const assignee = { client: "c".repeat(MAX_CLIENT_LENGTH), size: MAX_SHARED_LOCKS };
  const waiter = { peer: MAX_MEMBERS - 1, waitedMs: LONG_MS, fifo: true, bypasses: 3 } as const;
  const waiting = Array.from({ length: MAX_TRANSFERRED_WAITERS }, () => waiter);
  return { name: longName(nth), holder: { ...holder, assignee }, kept: null, waiting };
}

function largestTable(): readonly LockTableChunk[] {
  const parts = (MAX_LOCKS + MAX_JOB_RECORDS) / MAX_LOCK_ROWS;
  const peers = Array.from({ length: MAX_MEMBERS }, (_, nth) => ({
    member: peerAt(`app-${nth}`.padEnd(63, "x"), nth),
    bootId: 2 ** 32 - 1,
    expiresInMs: LONG_MS,
    silentMs: LONG_MS,
  }));
  return Array.from({ length: parts }, (_, part) => {
    const rows = Array.from({ length: MAX_LOCK_ROWS }, (__, nth) => longestRow(part * MAX_LOCK_ROWS + nth));
    return { kind: "lockTable", term: term(1), round: 1, part, parts, graceMs: 0, peers, rows };
  });
}

it("the largest table and a heartbeat are delivered, while a report behind them is dropped", async () => {
  const fixture = await tlsFixture();
  onTestFinished(() => fixture.close());
  const [sender, receiver] = [new Recorder(), new Recorder()];
  const transport: Transport = await fixture.start(localPeer("app-0", 1), sender);
  const successor = peerAt("app-1", 2, (await fixture.start(localPeer("app-1", 2), receiver)).address);
  transport.setPeers([successor]);
  await sender.untilConnected("app-1");

  const table = largestTable();
  expect(table.filter((chunk) => transport.send(successor, chunk))).toHaveLength(table.length);
  expect(transport.send(successor, reportOf(0, {}))).toBe(false);
  expect(transport.send(successor, appendRequest(1))).toBe(true);
  await receiver.until(() => receiver.messages().length > table.length, "the heartbeat");
  expect(receiver.messages().map(({ kind }) => kind)).toEqual([...table.map(({ kind }) => kind), "appendRequest"]);
});
