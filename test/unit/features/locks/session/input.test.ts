import { expect, it, onTestFinished, vi } from "vitest";
import { SessionInput } from "../../../../../src/features/locks/session/input.ts";
import { MAX_SESSION_MESSAGES_PER_TURN as TURN } from "../../../../../src/base/limits.ts";

const acquire = (id: number, at = 1) => ({ op: "acquire", id, name: `a/${id}`, at });
const burst = (count: number) => Array.from({ length: count }, (_, at) => acquire(at + 1));

function inputOf(messages: readonly object[]): SessionInput {
  const input = new SessionInput();
  input.append(Buffer.from(messages.map((message) => `${JSON.stringify(message)}\n`).join("")));
  return input;
}

it("keeps the order of a backlog that fits into one turn", () => {
  const messages = [...burst(TURN - 1), { op: "renew", at: 900 }];
  const input = inputOf(messages);
  expect([input.takeOvertaking(), input.take(TURN).messages]).toEqual([null, messages]);
});

it("lets a renewal overtake a longer backlog, whose requests then count from its timestamp", () => {
  const input = inputOf([...burst(2 * TURN), { op: "renew", at: 900 }, acquire(9_999, 950)]);
  expect([input.takeOvertaking(), input.takeOvertaking()]).toEqual([{ op: "renew", at: 900 }, null]);
  expect(input.take(2).messages).toEqual([acquire(1, 900), acquire(2, 900)]);
  const rest = input.take(Infinity).messages;
  expect(rest.slice(-3)).toEqual([acquire(2 * TURN, 900), { op: "renew", at: 900 }, acquire(9_999, 950)]);
  expect([input.isEmpty, input.bytes]).toEqual([true, 0]);
});

it("does not take a request for a renewal because of its name", () => {
  const input = inputOf([...burst(2 * TURN), { ...acquire(9_999, 950), name: "renew" }]);
  expect(input.takeOvertaking()).toBeNull();
});

it("keeps only the releases of a client that has gone", () => {
  const input = inputOf([
    { ...acquire(1), name: "release" },
    { op: "release", id: 7 },
    { op: "renew", at: 2 },
  ]);
  input.keepReleases();
  expect(input.take(TURN).messages).toEqual([{ op: "release", id: 7 }]);
});

it("parses one line of a chunk ahead of its turn, however many renewals and releases it contains", () => {
  const parse = vi.spyOn(JSON, "parse");
  onTestFinished(() => parse.mockRestore());
  const input = inputOf(
    burst(2 * TURN).flatMap(({ id }) => [
      { op: "release", id },
      { op: "renew", at: id },
    ]),
  );
  const whenRead = parse.mock.calls.length;
  expect(input.takeOvertaking()).toEqual({ op: "renew", at: 2 * TURN });
  parse.mockClear();
  input.keepReleases();
  expect([whenRead, parse.mock.calls.length]).toEqual([1, 0]);
});

it("decodes a character that two chunks share", () => {
  const message = { ...acquire(1), name: "bücher/😀" };
  const input = new SessionInput();
  for (const byte of Buffer.from(`${JSON.stringify(message)}\n`)) input.append(Buffer.of(byte));
  expect(input.take(TURN)).toMatchObject({ messages: [message], error: null });
});

it("rejects a line that is not UTF-8, because two such names would otherwise be one lock", () => {
  const input = inputOf([acquire(1)]);
  input.append(Buffer.from(`${JSON.stringify({ ...acquire(2), name: "bücher" })}\n`, "latin1"));
  const error = { code: "message_invalid", message: "the message is not valid UTF-8" };
  expect(input.take(TURN)).toMatchObject({ messages: [acquire(1)], error });
});
