import { IncomingMessage } from "node:http";
import { Socket } from "node:net";
import { Duplex } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { SessionServer } from "../../../src/api/session.ts";
import { MAX_SESSION_MESSAGES_PER_TURN as TURN } from "../../../src/base/limits.ts";

function connect(server: SessionServer, client: string): (lines: string) => void {
  const headers = { upgrade: "tenure-session" };
  const req = Object.assign(new IncomingMessage(new Socket()), {
    method: "GET",
    url: `/session?client=${client}`,
    headers,
  });
  const socket = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() });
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
  for (let at = 0; at < 32; at += 1) connect(server, `busy-${at}`)('{"op":"release","id":1}\n'.repeat(2 * TURN));
  connect(server, "holder")('{"op":"renew","at":1}\n');
  await vi.waitUntil(() => senders.includes("holder"), 30_000);
  expect(senders.indexOf("holder")).toBeLessThanOrEqual(3 * TURN);
});
