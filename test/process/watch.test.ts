/**
 * A client that watches a follower is notified of each change, even while other clients poll and scrape that sidecar.
 */
import { get } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, it, onTestFinished } from "vitest";
import type { Leader, Sidecar } from "../support/sidecar.ts";
import { startGroup } from "../support/process-test.ts";

/** Much shorter than the time between two changes, so that a poll observes each change first. */
const POLL_MS = 20;

/** Returns a live list of the states that `/watch` has sent. */
function watching(sidecar: Sidecar): readonly Leader[] {
  const seen: Leader[] = [];
  const sent = get({ host: "127.0.0.1", port: sidecar.ports.api, path: "/watch", agent: false }, (response) => {
    let text = "";
    response.setEncoding("utf8").on("data", (chunk: string) => {
      text += chunk;
      for (let end = text.indexOf("\n\n"); end >= 0; end = text.indexOf("\n\n")) {
        const data = /^data: (.*)$/mu.exec(text.slice(0, end))?.[1];
        // The lock API guarantees this shape.
        if (data !== undefined) seen.push(JSON.parse(data) as Leader);
        text = text.slice(end + 2);
      }
    });
    response.on("error", () => undefined);
  });
  sent.on("error", () => undefined);
  onTestFinished(() => void sent.destroy());
  return seen;
}

/** Polls `/leader` and scrapes the metrics until stopped, recording each distinct response. */
function polling(sidecar: Sidecar): { readonly seen: readonly Leader[]; readonly stop: () => Promise<void> } {
  const seen: Leader[] = [];
  const stop = new AbortController();
  const done = (async (): Promise<void> => {
    while (!stop.signal.aborted) {
      const response = await sidecar.leader();
      if (response.index !== seen.at(-1)?.index) seen.push(response);
      await sidecar.metric("tenure_is_leader");
      await delay(POLL_MS);
    }
  })();
  // If the test fails first, the polls end with an error when the sidecar is stopped.
  done.catch(() => undefined);
  return {
    seen,
    stop: () => {
      stop.abort();
      return done;
    },
  };
}

describe("a watcher on a follower that another client polls", () => {
  it("receives every change that the poller sees, including the loss of the leader and the quorum", async () => {
    const group = await startGroup({ size: 3 });
    const holder = await group.untilAgreed();
    const [standby, other] = group.othersThan(holder);
    if (standby === undefined || other === undefined) throw new Error("expected three members");
    const received = watching(standby);
    await group.until("the initial state", () => (received.length > 0 ? true : null));
    const poller = polling(standby);
    await Promise.all([holder.crash(), other.crash()]);
    await group.until("no-quorum", () => (poller.seen.at(-1)?.reason === "no-quorum" ? true : null));
    await poller.stop();
    const last = poller.seen.at(-1)?.index ?? 0;
    await group.until("the last change", () => ((received.at(-1)?.index ?? 0) >= last ? true : null));
    expect(received.at(-1)).toMatchObject({ isLeader: false, name: null, reason: "no-quorum" });
    const indexes = received.map(({ index }) => index);
    expect(indexes).toEqual(expect.arrayContaining(poller.seen.map(({ index }) => index)));
  });

  it("has its long poll completed promptly by a change that only a timer causes", async () => {
    const group = await startGroup({ size: 3 });
    const holder = await group.untilAgreed();
    const [standby, other] = group.othersThan(holder);
    if (standby === undefined || other === undefined) throw new Error("expected three members");
    const { index } = await standby.leader();
    const responded = standby.request("GET", `/leader?index=${index}&wait=5m`);
    const poller = polling(standby);
    const [{ text }] = await Promise.all([responded, holder.crash(), other.crash()]);
    await poller.stop();
    expect((JSON.parse(text) as Leader).index).toBeGreaterThan(index);
  });
});
