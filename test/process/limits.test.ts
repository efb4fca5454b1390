/**
 * Every limit that an application can reach, at its real value, on a follower, before and after each kind of leader
 * change. A request at the limit succeeds, a request beyond it gets a named error, and no sidecar fails.
 */
import { describe, expect, it, onTestFinished } from "vitest";
import {
  MAX_BODY_BYTES,
  MAX_CLIENT_LENGTH,
  MAX_LOCK_KEEP_MS,
  MAX_LOCK_NAME_BYTES,
  MAX_LOCK_ROWS,
  MAX_LOCKS,
  MAX_NAME_LENGTH,
  MAX_SHARED_LOCKS,
  MAX_WAITERS,
} from "../../src/base/limits.ts";
import { MAX_WAIT_MS } from "../../src/adapters/api/request.ts";
import { MAX_HTTP_CONNECTIONS, MAX_PIPELINED_REQUESTS } from "../../src/adapters/api/server.ts";
import { MAX_HTTP_HEADER_BYTES } from "../../src/adapters/net/http-port.ts";
import { MAX_LOCK_WAITERS } from "../../src/features/locks/routes.ts";
import type { LockListResponse, ShareResponse } from "../../src/features/locks/api.ts";
import { sendRequest, json, type RawConnection, openRawConnection } from "../support/http.ts";
import type { LocalGroup } from "../support/local-group.ts";
import { startGroup } from "../support/process-test.ts";
import { checkSafetyAtEnd } from "../support/safety.ts";
import type { Sidecar } from "../support/sidecar.ts";
import { expectNoViolation } from "../support/violation.ts";

const CLIENT = "c".repeat(MAX_CLIENT_LENGTH);
/** Each quote takes two bytes in a peer message, so these names make the largest messages. */
const longest = (prefix: string, bytes = MAX_LOCK_NAME_BYTES): string => encodeURIComponent(prefix.padEnd(bytes, '"'));
const rawRequest = (method: string, path: string): string => `${method} ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`;

interface Body {
  readonly error?: { readonly code: string };
  readonly reason?: string;
  readonly index?: number;
}

async function call(pod: Sidecar, method: string, path: string, body: object | string = ""): Promise<Body> {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  return json(await sendRequest({ port: pod.ports.api, method, path, body: text })) as Body;
}

/** The error code, else the reason, else "ok". */
async function outcome(...request: Parameters<typeof call>): Promise<string> {
  const { error, reason } = await call(...request);
  return error?.code ?? reason ?? "ok";
}

async function openConnections(
  pod: Sidecar,
  count: number,
  request: (at: number) => string,
): Promise<readonly RawConnection[]> {
  const connections: RawConnection[] = [];
  onTestFinished(() => close(connections));
  for (let at = 0; at < count; at += 1) connections.push(await openRawConnection(pod.ports.api, request(at)));
  return connections;
}

function close(connections: readonly RawConnection[]): void {
  for (const { socket } of connections) socket.destroy();
}

/** Runs `check` on a follower in the initial group, after a handover, and after the leader has crashed. */
async function acrossLeaderChanges(
  check: (follower: Sidecar, group: LocalGroup) => Promise<void>,
  prepare?: (follower: Sidecar, group: LocalGroup) => Promise<void>,
): Promise<void> {
  // The long lease keeps a busy machine from causing lapses.
  const group = await startGroup({ size: 3, leaseDuration: "4s" });
  const first = await group.untilFormed();
  const [second, follower] = group.othersThan(first);
  if (second === undefined || follower === undefined) throw new Error("the group has three pods");
  const survivors = new Set([first, second, follower]);
  checkSafetyAtEnd(async () => (await Promise.all([...survivors].map((pod) => failuresOf(pod)))).flat());
  await prepare?.(follower, group);
  await check(follower, group);
  await expectLeader(group, first);

  expect(await outcome(first, "POST", "/resign", { to: second.name })).toBe("ok");
  await check(follower, group);
  await expectLeader(group, second);

  expectNoViolation(await failuresOf(second));
  survivors.delete(second);
  await second.crash();
  await check(follower, group);
  await group.untilAgreed(second.name);
}

async function failuresOf(pod: Sidecar): Promise<readonly string[]> {
  if (!pod.running) return [`${pod.name} has exited`];
  const malformed = await pod.faults("frame_malformed");
  return malformed === 0 ? [] : [`${pod.name} received ${malformed} malformed frames`];
}

/** The requests must not cost the group its leader. An overloaded machine can also make a renewal time out. */
async function expectLeader(group: LocalGroup, expected: Sidecar): Promise<void> {
  const { name } = await group.untilAgreed();
  if (name !== expected.name) throw new Error(`${expected.name} did not keep the leadership; ${name} leads`);
}

describe("a sidecar at its limits", () => {
  it("serves the largest valid request, and rejects a larger one with a specific error", async () => {
    let round = 0;
    await acrossLeaderChanges(async (pod, group) => {
      round += 1;
      const lock = `/locks/${longest(`lock-${round}`)}`;
      const acquire = `${lock}/leader?client=${CLIENT}&try=${MAX_WAIT_MS}ms`;
      await group.until("the lock", async () => ((await outcome(pod, "PUT", acquire)) === "holder" ? true : null));
      const resign = `${lock}/resign?client=${CLIENT}`;
      const largestBody = JSON.stringify({ keepMs: MAX_LOCK_KEEP_MS }).padEnd(MAX_BODY_BYTES);
      const rejected: readonly (readonly [code: string, method: string, path: string, body?: object | string])[] = [
        ["lock_invalid", "PUT", `/locks/${longest("lock", MAX_LOCK_NAME_BYTES + 1)}/leader`],
        ["query_invalid", "PUT", `${lock}/leader?client=${CLIENT}c`],
        ["query_invalid", "PUT", `${lock}/leader?client=a&try=${MAX_WAIT_MS + 1}ms`],
        ["query_invalid", "GET", `/leader?index=0&wait=${MAX_WAIT_MS + 1}ms`],
        ["body_invalid", "PUT", "/shares/orders", { of: MAX_SHARED_LOCKS + 1 }],
        ["body_invalid", "POST", resign, { keepMs: MAX_LOCK_KEEP_MS + 1 }],
        ["body_too_large", "POST", resign, `${largestBody} `],
        ["body_invalid", "POST", "/transfer", { to: "p".repeat(MAX_NAME_LENGTH + 1) }],
      ];
      for (const [code, ...request] of rejected) expect(await outcome(pod, ...request), request[1]).toBe(code);
      expect(await outcome(pod, "POST", resign, largestBody)).toBe("ok");
      const firstLock = await group.until("the state of the first lock", async () => {
        const { error, reason } = await call(pod, "PUT", `/locks/${longest("lock-1")}/leader?client=other&try=10s`);
        return error?.code ?? (reason === "kept" || reason === "holder" ? reason : null);
      });
      expect(firstLock, "the first lock").toBe("kept");

      const headers = { "X-Padding": "x".repeat(MAX_HTTP_HEADER_BYTES) };
      expect((await sendRequest({ port: pod.ports.api, path: "/locks", headers })).status).toBe(431);
      const poll = rawRequest("GET", `/leader?index=${Number.MAX_SAFE_INTEGER}&wait=${MAX_WAIT_MS}ms`);
      const pipelined = await openRawConnection(pod.ports.api, poll.repeat(MAX_PIPELINED_REQUESTS + 1));
      await pipelined.ended();
    });
  });

  it("returns too_many_locks when the lock table is full, and keeps every existing hold", async () => {
    const setBytes = MAX_LOCK_NAME_BYTES - `/${MAX_SHARED_LOCKS - 1}`.length;
    const sets = Array.from({ length: MAX_LOCKS / MAX_SHARED_LOCKS }, (_, at) => longest(`set-${at}`, setBytes));
    const tokensOf = async (pod: Sidecar): Promise<string> => {
      const { held } = (await call(pod, "GET", "/locks")) as LockListResponse;
      return held.map(({ token }) => token).join();
    };
    let tokens = "";
    const fill = async (pod: Sidecar, group: LocalGroup): Promise<void> => {
      // The open connection keeps the client's locks without polling.
      await openConnections(pod, 1, () => rawRequest("GET", `/locks/${sets[0]}%2F0/leader?client=${CLIENT}`));
      const isFull = async (): Promise<true | null> => {
        const shares = sets.map((set) => call(pod, "PUT", `/shares/${set}?client=${CLIENT}`, { of: MAX_SHARED_LOCKS }));
        const answers = (await Promise.all(shares)) as ShareResponse[];
        return answers.flatMap(({ locks }) => locks).length === MAX_LOCKS ? true : null;
      };
      await group.until(`${MAX_LOCKS} locks`, isFull);
      tokens = await tokensOf(pod);
    };
    await acrossLeaderChanges(async (pod, group) => {
      // More refusals than fit into one message, for long polls and tries, on every pod.
      const requests = group.members
        .filter(({ running }) => running)
        .flatMap((member) =>
          Array.from({ length: MAX_LOCK_ROWS + 1 }, (_, at) => {
            const query = at % 2 === 0 ? `try=${MAX_WAIT_MS}ms` : `index=0&wait=${MAX_WAIT_MS}ms`;
            return untilSettled(member, `/locks/${longest(`extra-${at}`)}/leader?client=late&${query}`);
          }),
        );
      const locks = new Set(await Promise.all(requests));
      const share = await untilSettled(pod, "/shares/extra?client=late", { of: 1 });
      // This comes first, because a hold that was not renewed in time makes room in the table.
      if ((await tokensOf(pod)) !== tokens) throw new Error(`${pod.name} did not keep all of its locks`);
      expect({ locks, share }).toEqual({ locks: new Set(["too_many_locks"]), share: "too_many_locks" });
    }, fill);
  });

  it("returns too_many_waiters beyond the waiter limit, and still serves the holder", async () => {
    const hold = async (pod: Sidecar, group: LocalGroup): Promise<void> => {
      await openConnections(pod, 1, () => rawRequest("PUT", "/locks/busy/leader?client=holder&try=60s"));
      await group.until(
        "the lock",
        async () => (await outcome(pod, "PUT", "/locks/busy/leader?client=holder")) === "holder" || null,
      );
    };
    await acrossLeaderChanges(async (pod, group) => {
      const isRefused = async (method: string, path: string): Promise<true | null> =>
        (await outcome(pod, method, path)) === "too_many_waiters" || null;
      const { index } = await call(pod, "PUT", "/locks/busy/leader?client=holder");
      const lockPoll = (client: string, wait: string): string =>
        `/locks/busy/leader?client=${client}&index=${index}&wait=${wait}`;
      const leaderPoll = `/leader?index=${Number.MAX_SAFE_INTEGER}&wait=1ms`;
      const waiters = await openConnections(pod, MAX_LOCK_WAITERS, (at) => rawRequest("PUT", lockPoll(`w${at}`, "5m")));
      await group.until("a refused lock request", () => isRefused("PUT", lockPoll("late", "1ms")));
      expect(await isRefused("GET", leaderPoll), "/leader has its own limit").toBeNull();
      const watchers = await openConnections(pod, MAX_WAITERS, () => rawRequest("GET", "/watch"));
      await group.until("a refused long poll", () => isRefused("GET", leaderPoll));
      expect(await outcome(pod, "PUT", "/locks/busy/leader?client=holder")).toBe("holder");
      close([...waiters, ...watchers]);
      await group.until("a free waiter slot", async () => (await isRefused("GET", leaderPoll)) === null || null);
    }, hold);
  });

  it("closes the oldest connection beyond the connection limit, and counts the fault", async () => {
    await acrossLeaderChanges(async (pod) => {
      const idle = await openConnections(pod, MAX_HTTP_CONNECTIONS + 1, () => "");
      await idle[0]?.ended();
      expect(await outcome(pod, "GET", "/locks")).toBe("ok");
      expect(await pod.faults("http_too_many")).toBeGreaterThan(0);
      close(idle);
    });
  });
});

/** Repeats a PUT until it is granted or gets an error: a long poll also returns when the leader changes. */
async function untilSettled(pod: Sidecar, path: string, body: object | string = ""): Promise<string> {
  for (;;) {
    const { error, reason } = await call(pod, "PUT", path, body);
    if (error !== undefined || reason === "holder") return error?.code ?? "holder";
  }
}

it.each(["TENURE_APPLICATION_TIMEOUT", "TENURE_RENEWAL_TIMEOUT"])("an idle connection outlasts %s", async (name) => {
  const group = await startGroup({ size: 1, env: { TENURE_APPLICATION_TIMEOUT: "20s", [name]: "1h" } });
  const client = await openRawConnection(group.member("app-0").ports.api, rawRequest("GET", "/leader?client=worker"));
  expect(await client.until(/isLeader/u)).toContain("Keep-Alive: timeout=3605\r\n");
  client.socket.destroy();
});
