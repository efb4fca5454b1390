/** How the TypeScript client writes a burst of requests, which blocks its event loop and fills the socket. */
import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { expect, it } from "vitest";
import { SessionConnection } from "../../clients/typescript/src/session-connection.ts";

const ignore = (): void => {};

/** Sends the messages in one turn of the event loop, and returns those that reach the socket. */
async function write(messages: readonly object[]): Promise<readonly unknown[]> {
  // The stream echoes its input, so the connection receives its own messages as events.
  const socket = Object.assign(new PassThrough(), { setNoDelay: () => socket }) as unknown as Socket;
  const written: unknown[] = [];
  const connection = new SessionConnection(socket, (event) => void written.push(event), ignore);
  await Promise.all(messages.map((message) => connection.send(message)));
  await expect.poll(() => written.length).toBeGreaterThanOrEqual(messages.length);
  return written;
}

const acquires = (count: number, at: number): readonly object[] =>
  Array.from({ length: count }, (_, index) => ({ op: "acquire", id: index + 2, name: `${index}`, at }));
const RELEASE = { op: "release", id: 1 };

it("a few messages are written unchanged", async () => {
  const messages = [...acquires(10, 0), RELEASE];
  expect(await write(messages)).toEqual(messages);
});

it("a burst starts with a renewal, and carries the time of the write", async () => {
  const beforeMs = performance.now();
  const written = await write([...acquires(1_000, 0), RELEASE]);
  const { at } = written[0] as { readonly at: number };
  expect(at).toBeGreaterThanOrEqual(beforeMs);
  expect(at).toBeLessThanOrEqual(performance.now());
  expect(written).toEqual([{ op: "renew", at }, ...acquires(1_000, at), RELEASE]);
});
