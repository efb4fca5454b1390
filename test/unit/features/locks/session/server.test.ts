import { IncomingMessage } from "node:http";
import { Socket } from "node:net";
import { Duplex } from "node:stream";
import { expect, it, onTestFinished } from "vitest";
import { SessionServer } from "../../../../../src/features/locks/session/server.ts";
import { MAX_SESSION_MESSAGES_PER_TURN as TURN } from "../../../../../src/base/limits.ts";
import type { Sessions } from "../../../../../src/features/locks/session/api.ts";

const RELEASE = '{"op":"release","id":1}\n';
const RENEW = '{"op":"renew","at":1}\n';

function connect(server: SessionServer, client: string, written: string[] = []): (lines: string) => void {
  const headers = { upgrade: "tenure-session" };
  const req = Object.assign(new IncomingMessage(new Socket()), {
    method: "GET",
    url: `/session?client=${client}`,
    headers,
  });
  const write = (chunk: Buffer, _encoding: string, done: () => void): void => {
    written.push(String(chunk));
    done();
  };
  const socket = new Duplex({ read: () => undefined, write });
  server.upgrade(req, socket);
  return (lines) => socket.emit("data", Buffer.from(lines));
}

it("serves a renewal within two turns, however many other sessions have a backlog", async () => {
  const senders: string[] = [];
  const openSession = (client: string) => ({
    receive: (messages: readonly unknown[]) => void senders.push(...messages.map(() => client)),
    close: () => undefined,
  });
  const server = new SessionServer({ openSession }, 64);
  onTestFinished(() => server.close());
  for (let at = 0; at < 32; at += 1) connect(server, `busy-${at}`)(RELEASE.repeat(2 * TURN));
  connect(server, "holder")(RENEW);
  await expect.poll(() => senders).toContain("holder");
  expect(senders.indexOf("holder")).toBeLessThanOrEqual(3 * TURN);
});

it.each([
  { backlog: "has arrived with it", chunks: [`${RELEASE.repeat(4 * TURN)}${RENEW}`], processed: 0 },
  { backlog: "has used up the turn", chunks: [RELEASE.repeat(4 * TURN), RENEW], processed: TURN },
  { backlog: "is a single message", chunks: [RELEASE.repeat(TURN + 1), RENEW], processed: TURN },
])("writes the response to a renewal before any other work, if its backlog $backlog", ({ chunks, processed }) => {
  const steps: string[] = [];
  const openSession: Sessions["openSession"] = (_client, send) => ({
    receive(messages) {
      for (const { op } of messages) {
        if (op === "renew") send({ event: "renewed", at: 1, ttlMs: 1 });
        steps.push(`after ${op}`);
      }
    },
    close: () => undefined,
  });
  const server = new SessionServer({ openSession }, 1);
  onTestFinished(() => server.close());
  const write = connect(server, "holder", steps);
  steps.length = 0;
  for (const chunk of chunks) write(chunk);
  expect(steps.slice(processed, processed + 2)).toEqual(['{"event":"renewed","at":1,"ttlMs":1}\n', "after renew"]);
});
