/** Checks that examples/work/consumer.sh passes on every message unchanged. routes.test.ts adds the faults. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { missingProgram } from "../../support/example-worker.ts";
import { Singleton } from "../../support/singletons.ts";
import { waitFor } from "../../support/timeout.ts";
import { EXAMPLES, startQueue } from "./examples.ts";

const EVERY_BYTE = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
const TEXTS = [
  "plain",
  "one newline\n",
  "\n\n",
  "",
  "",
  "a\0b\0",
  "-n",
  "ERR looks like an error",
  "$(false) *",
  "last",
];
/** The largest exceeds the limit on the arguments of a program. */
const MESSAGES = [EVERY_BYTE, Buffer.alloc(8 * 2 ** 20, EVERY_BYTE), ...TEXTS.map((text) => Buffer.from(text))];

it("consumer.sh handles each message once, whatever bytes it contains", async (context) => {
  const missing = missingProgram(["redis-server"]);
  context.skip(missing !== null, `needs ${missing}`);
  const directory = mkdtempSync(join(tmpdir(), "tenure-consumer-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const queue = await startQueue();
  onTestFinished(() => queue.stop());
  for (const message of MESSAGES) queue.call(["-x", "rpush", "inbox"], message);

  const handler = ["sh", "-c", 'count=$(ls "$0" | wc -l) && cat >"$0/$count"', directory];
  const consumer = new Singleton([join(EXAMPLES, "work", "consumer.sh"), ...handler], "", { QUEUE_URL: queue.url });
  onTestFinished(() => consumer.stop());
  await waitFor(() => expect(queue.call(["llen", "inbox"]), consumer.output).toBe("0"));
  consumer.kill("SIGTERM");
  expect(await consumer.exited).toBe(0);

  expect(readdirSync(directory)).toHaveLength(MESSAGES.length);
  const isIntact = (message: Buffer, index: number): boolean =>
    message.equals(readFileSync(join(directory, `${index}`)));
  expect(MESSAGES.map(isIntact)).toEqual(MESSAGES.map(() => true));
});
