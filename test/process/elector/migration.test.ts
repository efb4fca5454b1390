/** Tests what docs/guides/migrating.md states about `GET /`, with real sidecars and default HTTP clients. */
import { execFileSync, spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, it, onTestFinished } from "vitest";
import { missingProgram } from "../../support/example-worker.ts";
import { sendRequest } from "../../support/http.ts";
import { createGroup, startGroup } from "../../support/process-test.ts";
import type { Sidecar } from "../../support/sidecar.ts";

/** Each program prints the response for every URL on its standard input. */
function buildClients(directory: string): Readonly<Record<string, readonly string[]>> {
  const cwd = import.meta.dirname;
  execFileSync("go", ["build", "-buildvcs=false", "-o", directory, "."], { cwd });
  execFileSync("javac", ["--release", "25", "-Xlint:all", "-Werror", "-d", directory, "Poll.java"], { cwd });
  const java = ["java", "-XX:TieredStopAtLevel=1", "-cp", directory, "Poll"];
  const node = (get: string): readonly string[] => [
    process.execPath,
    "-e",
    `readline.createInterface(process.stdin).on("line", (url) => ${get})`,
  ];
  return {
    curl: ["sh", "-c", 'while read -r url; do curl -fsS "$url"; echo; done'],
    "Node.js fetch": node("fetch(url).then((res) => res.text()).then(console.log)"),
    "Node.js http": node('http.get(url, (res) => require("stream/consumers").text(res).then(console.log))'),
    "Python urllib": [
      "python3",
      "-uc",
      "import sys, urllib.request as r\nfor url in sys.stdin: print(r.urlopen(url).read().decode())",
    ],
    "Go net/http": [join(directory, "poll")],
    "Java URLConnection": [...java, "URLConnection"],
    "Java HttpClient": [...java, "HttpClient"],
    "Perl HTTP::Tiny": ["perl", "-MHTTP::Tiny", "-lne", "$| = 1; print HTTP::Tiny->new->get($_)->{content}"],
  };
}

function startClient([program = "", ...args]: readonly string[]): (pod: Sidecar) => Promise<unknown> {
  const child = spawn(program, args, {
    env: { ...process.env, no_proxy: "127.0.0.1" },
    stdio: ["pipe", "pipe", "inherit"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return async (pod) => {
    child.stdin.write(`http://127.0.0.1:${pod.ports.api}/\n`);
    return (await lines.next()).value;
  };
}

it("every default HTTP client receives the leader's name, and an empty name during a drain", async (context) => {
  const missing = missingProgram(["curl", "python3", "go", "javac", "perl"]);
  context.skip(missing !== null, `needs ${missing}`);
  // The lease is long enough that starting the clients does not cause a failover.
  const group = await createGroup({ size: 2, leaseDuration: "4s", env: { TENURE_DRAIN_TIMEOUT: "60s" } });
  const clients = Object.entries(buildClients(group.directory)).map(([client, command]) => ({
    client,
    get: startClient(command),
  }));
  const expectName = async (pod: Sidecar, name: string): Promise<void> => {
    for (const { client, get } of clients) expect(await get(pod), client).toBe(JSON.stringify({ name }));
  };
  await Promise.all(group.names.map((name) => group.startMember(name)));
  await group.untilFormed();
  const leader = await group.untilAgreed();
  const follower = group.member(leader.name === "app-0" ? "app-1" : "app-0");
  for (const pod of [leader, follower]) await expectName(pod, leader.name);

  const transferred = leader.request("POST", "/transfer");
  await group.until("the drain to begin", async () => (await leader.leader()).reason === "draining" || null);
  await expectName(leader, "");
  await expectName(follower, leader.name);

  expect((await leader.request("POST", "/resign")).status).toBe(200);
  expect((await transferred).status).toBe(200);
  await group.untilAgreed(leader.name);
  for (const pod of [leader, follower]) await expectName(pod, follower.name);

  for (const accept of ["text/html", "text/html,application/xhtml+xml,*/*;q=0.8"]) {
    const { headers } = await sendRequest({ port: leader.ports.api, path: "/", headers: { accept } });
    expect(headers["content-type"], accept).toContain("text/html");
  }
});

it("an application that never resigns has the drain timeout to finish its work", async () => {
  const drainMs = 3_000;
  const group = await startGroup({ size: 2, env: { TENURE_DRAIN_TIMEOUT: `${drainMs}ms` } });
  const leader = await group.untilAgreed();
  const follower = group.member(leader.name === "app-0" ? "app-1" : "app-0");
  const leads = async (pod: Sidecar): Promise<boolean> => (await pod.request("GET", "/")).text.includes(pod.name);
  expect(await leads(leader)).toBe(true);
  const startMs = performance.now();
  const transferred = leader.request("POST", "/transfer");
  await group.until("the handover", async () => (!(await leads(leader)) && (await leads(follower))) || null);
  expect(performance.now() - startMs).toBeGreaterThanOrEqual(drainMs);
  expect((await transferred).status).toBe(200);
});
