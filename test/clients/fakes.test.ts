/**
 * Runs each scenario in clients/scenarios/fakes with every client library, against a real sidecar and against the
 * library's fake. The fakes therefore agree with the sidecar, and with each other.
 */
import { afterAll, beforeAll, describe, it } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { Link } from "../support/link.ts";
import { LocalGroup } from "../support/local-group.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { Violation } from "../support/violation.ts";
import { withLock } from "../../clients/typescript/src/index.ts";
import { Driver, type DriverEvent } from "./driver.ts";
import { expectOutput } from "./expectations.ts";
import { LANGUAGES } from "./languages.ts";
import { RealControls } from "./real-controls.ts";
import { headerOf, type Line, readFakeScenarios, repetitionsOf } from "./scenario.ts";

const FAKE_COMMANDS = new Set(["denies", "grants", "revokes", "drains"]);

/** These controls of the fakes have no counterpart in a real sidecar. */
const LEADER_CONTROLS: readonly Line[] = [
  { program: "sets the priority", priority: 30 },
  { seen: "returned" },
  { program: "reads the priority" },
  { seen: "priority", priority: 30 },
  { program: "sets the leader", name: "web-1", address: "127.0.0.2" },
  { program: "watches" },
  { seen: "leader", name: "web-1", address: "127.0.0.2", isSelf: false },
  { program: "sets the leader", name: "web-1", address: "127.0.0.2" },
  { program: "sets the leader" },
  { seen: "no leader" },
  { program: "sets the leader", name: "web-2", isSelf: true },
  { seen: "leader", name: "web-2", address: null, isSelf: true },
  { program: "stops watching" },
  { seen: "closed" },
  { program: "sets the leader" },
  { quiet: 100 },
];

let group: Promise<LocalGroup> | undefined;
afterAll(async () => (await group?.catch(() => null))?.stop());

/** All tests share one sidecar, because a new group grants named locks only after a grace period. */
async function sidecarPort(): Promise<number> {
  group ??= LocalGroup.start({ size: 1 });
  const { api } = (await group).member("app-0").ports;
  await withLock("ready", () => {}, { url: `127.0.0.1:${api}` });
  return api;
}

/** Gives every line its lock, with a prefix that separates the tests, and its due time. */
function resolve(lines: readonly Line[], prefix: string): readonly Line[] {
  const header = headerOf(lines);
  const startMs = Date.now();
  return lines
    .filter((line) => line !== header)
    .flatMap((line) => repetitionsOf(line))
    .map((line) => {
      const lock = line.lock ?? (line.program === undefined ? undefined : header.lock);
      return {
        ...line,
        ...(lock !== undefined && { lock: `${prefix}:${lock}` }),
        ...(line.dueInMs !== undefined && { dueAt: startMs + line.dueInMs }),
      };
    });
}

/** @param controls null if the driver has installed its library's fake */
async function play(lines: readonly Line[], driver: Driver, controls: RealControls | null): Promise<void> {
  const tokens = new Map<string | undefined, number>();
  const checkToken = ({ seen, lock, token }: DriverEvent): null => {
    if (seen !== "held" && seen !== "elected") return null;
    const previous = tokens.get(lock) ?? 0;
    tokens.set(lock, token ?? 0);
    if ((token ?? 0) <= previous) throw new Violation(`the token ${token} does not exceed ${previous}`);
    return null;
  };
  for (const line of lines) {
    try {
      if (line.program === undefined) await expectOutput(driver, line, checkToken);
      else if (controls !== null && FAKE_COMMANDS.has(line.program)) await controls.execute(line);
      else driver.send(line.program, line);
    } catch (error) {
      throw new Error(`${JSON.stringify(line)}: ${(error as Error).message}\n${driver.stderr}`, { cause: error });
    }
  }
}

describe.each(LANGUAGES)("the client for $name", ({ name, needs, command, lacksCancellation = false }) => {
  const missing = missingProgram(needs);
  const scenarios = [...readFakeScenarios()].filter(
    ([, lines]) => !lacksCancellation || lines.every(({ program }) => program !== "cancels"),
  );
  let program: readonly string[] = [];
  beforeAll(async () => {
    const directory = await createTemporaryDirectory();
    if (missing === null) program = command(directory.path);
    return () => directory.remove();
  });

  const fakeScenarios = [...scenarios, ["the controls for the leader", LEADER_CONTROLS] as const];
  it.concurrent.for(fakeScenarios)("with its fake passes %s", async ([title, lines], context) => {
    context.skip(missing !== null, `needs ${missing}`);
    // A link without a target resets the connection of a call that bypasses the fake.
    const deadEnd = await Link.open();
    const driver = new Driver(program, `http://127.0.0.1:${deadEnd.port}`, { DRIVER_FAKE: "1" });
    context.onTestFinished(() => {
      driver.kill("SIGKILL");
      deadEnd.close();
    });
    await play(resolve(lines, title), driver, null);
  });

  // A real sidecar runs an occurrence only when it is due.
  const realScenarios = scenarios.filter(([, lines]) =>
    lines.every(({ program: each }) => each !== "runs the schedule"),
  );
  it.concurrent.for(realScenarios)("with a real sidecar passes %s", async ([title, lines], context) => {
    context.skip(missing !== null, `needs ${missing}`);
    const controls = await RealControls.open(await sidecarPort());
    const driver = new Driver(program, controls.url);
    context.onTestFinished(() => {
      driver.kill("SIGKILL");
      return controls.close();
    });
    await play(resolve(lines, `${name}:${title}`), driver, controls);
  });
});
