/** Legacy commands against a fake lock API: standard output, standard error and exit status. */
import { join } from "node:path";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { isCommand } from "../../../src/cli/run-command.ts";
import { runLegacyCommand } from "../../../src/compat/commands.ts";
import { captureConsole } from "../../support/console.ts";
import { startApiFixture } from "../../support/lock-api.ts";
import { holding, type Outcome, suspendCommandTimers, TOKEN } from "../../support/run-command.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";

async function run(line: string, env: Readonly<Record<string, string>> = {}): Promise<Outcome> {
  expect(isCommand(line.split(" ")), line).toBe(false);
  const { result: status, out, err } = await captureConsole(() => runLegacyCommand(line.split(" "), env, "0.1.0"));
  return { status, out, err };
}

beforeEach(suspendCommandTimers);

describe("legacy commands", () => {
  it.each([
    "status --json",
    "transfer --to app-1",
    "jobs forget a --confirm a",
    "help",
    "help run",
    "status -h",
    "--version",
  ])("do not include %s", (line) => {
    expect(isCommand(line.split(" "))).toBe(true);
  });

  it("members lists the members with their incarnations", async () => {
    const { api, application } = await holding();
    const { status, out } = await run(`members --http-port ${api.port}`);
    expect(status).toBe(0);
    expect(out).toMatch(/^NAME +ROLE +MEMBER +CONTACT +VERSION +MATCH +INCARNATION\n/u);
    expect(out.trimEnd().split("\n")).toHaveLength(1 + application.cluster().members.length);
    const { members } = JSON.parse((await run(`members --json --http-port=${api.port}`)).out) as { members: unknown };
    expect(members).toEqual(application.cluster().members);
  });

  it("history lists the tenures", async () => {
    const { api, application } = await holding();
    const { status, out } = await run("history", { TENURE_HTTP_PORT: String(api.port) });
    expect([status, out]).toEqual([0, expect.stringMatching(new RegExp(`^TOKEN +HOLDER +TERM +END\n${TOKEN} `, "u"))]);
    expect(JSON.parse((await run(`history --json --http-port ${api.port}`)).out)).toEqual(application.history());
  });

  it.each([
    ["init", 1, "tenure: init_refused: groups bootstrap automatically"],
    ["rescue --confirm 00ff --lost app-0 --lost app-2", 1, "tenure: rescue_refused: a group that has lost its quorum"],
    ["rescue", 2, "nothing was changed"],
    ["rescue --force", 2, "Unknown option '--force'"],
  ])("%s exits with %i and explains why", async (line, status, err) => {
    const { api } = await holding();
    const outcome = await run(line, { TENURE_HTTP_PORT: String(api.port) });
    expect(outcome).toEqual({ status, out: "", err: expect.stringContaining(err) as string });
  });

  it.each(["members --help", "run --help", "--name app-0 --help"])("%s shows the help", async (line) => {
    expect(await run(line)).toMatchObject({ status: 0, out: expect.stringContaining("\nusage: ") as string });
  });
});

describe("address flags", () => {
  it("override the environment, also for current commands", async () => {
    const { api } = await holding();
    const env = { TENURE_HTTP_PORT: "1", TENURE_HTTP_HOST: "127.0.0.9" };
    expect((await run(`status --http-host localhost --http-port ${api.port}`, env)).status).toBe(0);
  });

  it("can select a Unix socket", async () => {
    const { path, remove } = await createTemporaryDirectory();
    onTestFinished(() => remove());
    const socket = join(path, "tenure.sock");
    const { application } = await startApiFixture({}, socket);
    application.hold(TOKEN);
    expect((await run(`status --http-socket ${socket}`, { TENURE_HTTP_PORT: "1" })).status).toBe(0);
    expect((await run("status --http-socket /nowhere")).err).toContain("at the socket /nowhere");
  });

  it("require a value", async () => {
    expect((await run("status --http-port")).status).toBe(2);
  });
});
