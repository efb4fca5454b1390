/** Runs the NestJS example of the TypeScript client's README in several applications, on a mocked clock. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { compileFunction } from "node:vm";
import { transformSync } from "esbuild";
import { beforeAll, beforeEach, expect, it, vi } from "vitest";
import { tryRun } from "../../clients/typescript/src/index.ts";
import { FakeSidecar } from "../../clients/typescript/src/testing.ts";
import { recipe } from "../support/chart/recipes.ts";
import { installNest } from "../process/support/scheduler-examples.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { assertSafety } from "../support/violation.ts";

const DAY_MS = 86_400_000;
const START_MS = Date.parse("2030-01-01T00:00Z");
const NIGHTS = ["2030-01-01T02:00", "2030-01-02T02:00", "2030-01-03T02:00"];

const APPLICATION = `${recipe("nestjs", "clients/typescript/README.md")}
import { Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { ScheduleModule } from "@nestjs/schedule";

@Module({ imports: [ScheduleModule.forRoot()], providers: [Reports] })
class App {}

export const started = NestFactory.createApplicationContext(App, { logger, abortOnError: false });
`;

type Start = (...parameters: readonly unknown[]) => Promise<{ close(): Promise<void> }>;

let load: (name: string) => unknown;
let missing: string | null = null;
beforeAll(async () => {
  const directory = await createTemporaryDirectory();
  missing = await installNest(directory.path);
  load = createRequire(join(directory.path, "app.cjs"));
  return () => directory.remove();
});

beforeEach((context) => {
  context.skip(missing !== null, missing ?? "");
  const sidecar = FakeSidecar.install();
  vi.useFakeTimers({ now: START_MS });
  return () => {
    sidecar.uninstall();
    vi.useRealTimers();
  };
});

/** Runs some replicas for three days, and returns the errors that Nest has logged. */
async function runReplicas(count: number, writeReport: (token: number) => void): Promise<readonly unknown[]> {
  const tsconfigRaw = { compilerOptions: { experimentalDecorators: true } };
  const { code } = transformSync(APPLICATION, { loader: "ts", format: "cjs", tsconfigRaw });
  const parameters = ["module", "require", "writeReport", "logger"];
  const start = compileFunction(`${code}; return module.exports.started;`, parameters) as Start;
  const require = (name: string): unknown => (name === "tenure-client" ? { tryRun } : load(name));
  const errors: unknown[] = [];
  const logger = { log: vi.fn<() => void>(), warn: vi.fn<() => void>(), error: (error: unknown) => errors.push(error) };
  vi.setSystemTime(START_MS);
  const replicas = await Promise.all(Array.from({ length: count }, () => start({}, require, writeReport, logger)));
  await vi.advanceTimersByTimeAsync(NIGHTS.length * DAY_MS);
  await Promise.all(replicas.map((replica) => replica.close()));
  return errors;
}

const minute = (): string => new Date().toISOString().slice(0, 16);

it("runs the job once each night in three replicas, and not again in one whose clock is behind", async () => {
  const runs: string[] = [];
  const writeReport = (): void => void runs.push(minute());
  const errors = [...(await runReplicas(3, writeReport)), ...(await runReplicas(1, writeReport))];
  assertSafety(() => expect(runs, "no occurrence runs twice").toEqual([...new Set(runs)]));
  expect({ runs, errors }).toEqual({ runs: NIGHTS, errors: [] });
});

it("logs the error of each run, and keeps the schedule", async () => {
  const errors = await runReplicas(3, () => {
    throw new Error(minute());
  });
  expect(errors).toEqual(NIGHTS.map((night) => new Error(night)));
});
