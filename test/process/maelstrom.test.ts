/**
 * Runs the workloads of the Maelstrom node (test/maelstrom). The test acts as the network and as the lin-kv service.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import type { Body } from "../maelstrom/network.ts";
import { LEASE_MS } from "../support/process-test.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";

const NODE = fileURLToPath(new URL("../maelstrom/node.ts", import.meta.url));
const NAMES = ["n1", "n2", "n3"];
/** Maelstrom's error code for a request that has certainly had no effect. */
const TEMPORARILY_UNAVAILABLE = 11;

interface Line {
  readonly src: string;
  readonly dest: string;
  readonly body: Body & { readonly code?: number; readonly id?: string };
}

/** Maelstrom's key-value store, as its documentation describes it. */
function createStore(): (request: Body & { readonly create_if_not_exists?: boolean }) => object {
  const values = new Map<Body["key"], Body["value"]>();
  return ({ type, key, value, from, to, create_if_not_exists: creates }) => {
    const exists = values.has(key);
    if (type === "read") return exists ? { type: "read_ok", value: values.get(key) } : { type: "error", code: 20 };
    if (type === "cas" && !exists && creates !== true) return { type: "error", code: 20 };
    if (type === "cas" && exists && values.get(key) !== from) return { type: "error", code: 22 };
    values.set(key, type === "cas" ? to : value);
    return { type: `${type}_ok` };
  };
}

/** Starts three nodes, and returns a function that sends a client request to one of them. */
function startNodes(): (dest: string, body: Body) => Promise<Line["body"]> {
  const nodes = new Map<string, ChildProcess>();
  const pending = new Map<number, (body: Line["body"]) => void>();
  const store = createStore();
  let lastMessageId = 0;
  const carry = ({ src, dest, body }: Line): void => {
    if (dest === "lin-kv") carry({ src: dest, dest: src, body: { ...store(body), in_reply_to: body.msg_id } as Body });
    else if (dest === "client") pending.get(body.in_reply_to ?? 0)?.(body);
    else nodes.get(dest)?.stdin?.write(`${JSON.stringify({ src, dest, body })}\n`);
  };
  for (const name of NAMES) {
    const node = spawn(process.execPath, [NODE], {
      stdio: ["pipe", "pipe", "ignore"],
      env: { LEASE_MS: String(LEASE_MS) },
    });
    onTestFinished(() => void node.kill("SIGKILL"));
    nodes.set(name, node);
    createInterface({ input: node.stdout }).on("line", (line) => carry(JSON.parse(line) as Line));
  }
  return (dest, body) =>
    new Promise((resolve) => {
      lastMessageId += 1;
      pending.set(lastMessageId, resolve);
      carry({ src: "client", dest, body: { ...body, msg_id: lastMessageId } });
    });
}

it("a group of Maelstrom nodes has one leader, which serves the requests sent to any node", async () => {
  const request = startNodes();
  for (const name of NAMES) {
    expect(await request(name, { type: "init", node_id: name, node_ids: NAMES })).toMatchObject({ type: "init_ok" });
  }
  // The node has no fence, so a write that timed out could land late. Only a write that was not sent is repeated.
  for (const [at, name] of NAMES.entries()) {
    const response = await waitFor(async () => {
      const attempt = await request(name, { type: "write", key: 1, value: at });
      expect(attempt.code).not.toBe(TEMPORARILY_UNAVAILABLE);
      return attempt;
    });
    expect(response).toMatchObject({ type: "write_ok" });
  }
  const expectValue = async (name: string, expected: number): Promise<void> => {
    const { type, value } = await request(name, { type: "read", key: 1 });
    expect(type).toBe("read_ok");
    assertSafety(() => expect(value, "the last acknowledged value").toBe(expected));
  };
  for (const name of NAMES) await expectValue(name, 2);
  expect(await request("n1", { type: "cas", key: 1, from: 0, to: 7 })).toMatchObject({ type: "error", code: 22 });
  expect(await request("n2", { type: "cas", key: 1, from: 2, to: 7 })).toMatchObject({ type: "cas_ok" });
  await expectValue("n3", 7);
  const ids = await Promise.all(NAMES.map(async (name) => (await request(name, { type: "generate" })).id));
  expect(ids).not.toContain(undefined);
  assertSafety(() => expect(new Set(ids).size).toBe(3));
  // All IDs come from one tenure, so they share a token and differ in their sequence number.
  expect(new Set(ids.map((id) => id?.split("-")[0])).size).toBe(1);
});
