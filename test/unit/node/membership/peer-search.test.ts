/** When a pod without a group may take itself for the first one (G6). */
import { expect, it } from "vitest";
import { TenureError } from "../../../../src/base/errors.ts";
import { holderMs, type Member, memberId, monotonicMs } from "../../../../src/base/types.ts";
import { PeerSearch } from "../../../../src/node/membership/peer-search.ts";
import type { PeerAddress } from "../../../../src/ports/discovery.ts";
import type { ProbeResult, Transport } from "../../../../src/ports/transport.ts";

const PEER: Member = { id: memberId("1".repeat(32)), name: "app-1" };
const LISTED: readonly PeerAddress[] = [{ host: "10.0.0.2", port: 7400 }];

/** Whether the pod believes that it is alone, so long after the one address of the service gave this answer. */
async function isAlone(
  answer: ProbeResult | null,
  addresses = () => Promise.resolve(LISTED),
  afterMs = 0,
): Promise<boolean> {
  const transport: Pick<Transport, "address" | "ask"> = {
    address: "10.0.0.1:7400",
    ask: () => Promise.resolve(answer),
  };
  const roundIsOver = Promise.withResolvers<void>();
  const search: PeerSearch = new PeerSearch({
    clock: {
      now: () => expect.fail("it measures spans only"),
      monotonic: () => monotonicMs(0),
      toMonotonicNs: () => 0n,
      wallSeconds: () => 0,
      wakeAt: () => {
        roundIsOver.resolve();
        return () => undefined;
      },
    },
    transport: transport as Transport,
    addresses,
    leaseDurationMs: 2_000,
    leader: () => null,
    isNeeded: () => true,
    hasTime: () => false,
    met: () => undefined,
    foundNobody: () => undefined,
  });
  search.begin();
  await roundIsOver.promise;
  search.stop();
  const { isNobodyElse, othersMayHold } = search.situation({
    monotonicMs: monotonicMs(afterMs),
    holderMs: holderMs(0),
  });
  return isNobodyElse && !othersMayHold;
}

it("is alone if nobody answers, or only pods without a group", async () => {
  expect(await isAlone(null)).toBe(true);
  expect(await isAlone({ kind: "peer", member: PEER, groupId: null })).toBe(true);
});

it("is not alone beside a member, or beside a pod that speaks another protocol: that one may be a member", async () => {
  expect(await isAlone({ kind: "peer", member: PEER, groupId: "a".repeat(32) })).toBe(false);
  expect(await isAlone({ kind: "otherProtocol", name: null })).toBe(false);
});

it("does not know where DNS fails", async () => {
  const addresses = (): Promise<never> => Promise.reject(new TenureError("discovery_failed", "no server answers"));
  for (const afterMs of [0, 60_000]) expect(await isAlone(null, addresses, afterMs)).toBe(false);
});

it("asks a slow leader alone for a while, because many that start at once would keep each other at work", async () => {
  const listed = Array.from({ length: 30 }, (_, at) => ({ host: `10.0.1.${at}`, port: 7400 }));
  const roundsOf = async (hasTime: boolean): Promise<readonly number[]> => {
    let nowMs = 0;
    const asked: number[] = [0];
    const isOver = Promise.withResolvers<void>();
    const transport: Pick<Transport, "address" | "ask"> = {
      address: "10.0.0.1:7400",
      ask: () => {
        asked.push((asked.pop() ?? 0) + 1);
        return Promise.resolve({ kind: "unclear" });
      },
    };
    const search: PeerSearch = new PeerSearch({
      clock: {
        now: () => expect.fail("it measures spans only"),
        monotonic: () => monotonicMs(nowMs),
        toMonotonicNs: () => 0n,
        wallSeconds: () => 0,
        wakeAt: (_at, wake) => {
          nowMs += 20_000;
          if (asked.push(0) > 5) isOver.resolve();
          else queueMicrotask(wake);
          return () => undefined;
        },
      },
      transport: transport as Transport,
      addresses: () => Promise.resolve(listed),
      leaseDurationMs: 2_000,
      leader: () => "10.0.0.2:7400",
      isNeeded: () => true,
      hasTime: () => hasTime,
      met: () => undefined,
      foundNobody: () => undefined,
    });
    search.begin();
    await isOver.promise;
    search.stop();
    const { othersMayHold } = search.situation({ monotonicMs: monotonicMs(nowMs - 20_000), holderMs: holderMs(0) });
    expect(othersMayHold, "not everyone was asked").toBe(hasTime);
    return asked.slice(0, 5);
  };
  expect(await roundsOf(true), "a minute of 30 pods").toEqual([1, 1, 1, 31, 1]);
  expect(await roundsOf(false), "it may have to found a group soon").toEqual([31, 31, 31, 31, 31]);
});
