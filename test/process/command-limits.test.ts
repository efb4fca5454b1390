/** No number of commands can exhaust the memory of the sidecar's container. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, expect, it, onTestFinished } from "vitest";
import { LockHolder } from "./support/lock-holder.ts";
import { startGroup } from "../support/process-test.ts";
import { MAIN } from "../support/sidecar.ts";
import { HANG_TIMEOUT_MS, waitFor } from "../support/timeout.ts";

const TENURE = join(dirname(MAIN), "tenure");
const CHART_LIMIT_MIB = 256;
/** A sidecar that holds a full lock table. */
const SIDECAR_MIB = 80;

function start(port: number, ...args: readonly string[]) {
  const env = { PATH: dirname(process.execPath), TENURE_HTTP_PORT: String(port) };
  const child = spawn(TENURE, args, { env, stdio: ["ignore", "pipe", "pipe"] });
  onTestFinished(() => void child.kill("SIGKILL"));
  const ended = Promise.all([once(child, "exit"), text(child.stderr)]);
  const outcome = async () => {
    const [stdout, [, stderr]] = await Promise.all([text(child.stdout), ended]);
    return { status: child.exitCode, stdout, stderr };
  };
  return { child, outcome };
}

/** A sidecar that answers no POST request, so that each command keeps running. */
async function startSlowSidecar() {
  const posts: ServerResponse[] = [];
  const server = createServer((request, response) => {
    if (request.method === "POST") posts.push(response);
    else response.end(JSON.stringify({ jobs: [] }));
  });
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const untilPosts = (count: number) => waitFor(() => expect(posts).toHaveLength(count), HANG_TIMEOUT_MS);
  return { port: (server.address() as AddressInfo).port, posts, untilPosts };
}

function anonymousMib(pid: number | undefined): number {
  return Number(/^RssAnon:\s+(?<kib>\d+)/mu.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.groups?.["kib"]) / 1_024;
}

const refusal = (reason: string) => ({
  status: 1,
  stderr: expect.stringContaining(`tenure: too_many_commands: ${reason}`) as unknown,
});

describe.skipIf(!existsSync(TENURE))("the image's `tenure` (needs go)", () => {
  it("runs eight reruns together, refuses more at once, and leaves room for other commands", async () => {
    const { port, posts, untilPosts } = await startSlowSidecar();
    const burst = Array.from({ length: 14 }, (_, nth) => start(port, "jobs", "run", `report-${nth}`));
    const running = () => burst.filter(({ child }) => child.exitCode === null);
    await untilPosts(8);
    await waitFor(() => expect(running()).toHaveLength(8), HANG_TIMEOUT_MS);
    const ninth = start(port, "--json", "--due", "2020-02-29", "jobs", "run", "--", "report");
    expect(await ninth.outcome()).toMatchObject(refusal("8 `jobs run` commands are already running"));

    const others = [start(port, "jobs", "pause", "report")];
    await untilPosts(9);
    const pause = await start(port, "jobs", "pause", "export").outcome();
    expect(pause).toMatchObject(refusal("9 `jobs run` and `jobs pause` commands"));
    others.push(start(port, "revoke", "report"), start(port, "revoke", "export"));
    await untilPosts(11);
    expect(await start(port, "status").outcome()).toMatchObject(refusal("11 commands"));

    const totalMib = [...running(), ...others].reduce((sum, { child }) => sum + anonymousMib(child.pid), 0);
    expect(totalMib + SIDECAR_MIB).toBeLessThan(CHART_LIMIT_MIB);
    // The entrypoint is no command.
    expect((await start(port, "--", "node", "-e", "").outcome()).status).toBe(0);

    // A killed command frees its place, and no refused one starts later.
    const [killed] = running();
    killed?.child.kill("SIGKILL");
    await killed?.outcome();
    expect(posts).toHaveLength(11);
    start(port, "jobs", "run", "report");
    await untilPosts(12);
  });

  it("lets one command read a long list at a time, and shows the status without it", async () => {
    const group = await startGroup({ size: 1, defaultTiming: true });
    const pod = await group.untilFormed();
    const holder = new LockHolder(pod, () => undefined);
    onTestFinished(() => holder.crash());
    const names = Array.from({ length: 2_000 }, (_, nth) => `${"a".repeat(120)}/${nth}`);
    holder.send({ do: "acquire", names });
    await group.until("all locks are held", () => holder.tokens.size === names.length || null);

    // This command cannot exit until its output has been read.
    const { api } = pod.ports;
    const first = start(api, "locks", "--json");
    await once(first.child.stdout, "readable");
    expect(await start(api, "locks").outcome()).toMatchObject(refusal("another command is reading a long list"));
    const omission: unknown = expect.stringContaining("the status omits the named locks (another command");
    expect(await start(api, "status").outcome()).toMatchObject({ status: 0, stderr: omission });

    expect((await first.outcome()).status).toBe(0);
    expect(await start(api, "locks").outcome()).toMatchObject({ status: 0, stderr: "" });
  });
});
