/** The errors and warnings with which the TypeScript client explains a call that cannot work as intended. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import * as tenure from "../../clients/typescript/src/index.ts";
import { FakeSidecar } from "../../clients/typescript/src/testing.ts";

const { elect, run, runCoordinator, tryRun, withLock } = tenure;
const noop = (): void => {};
/** The compiler rejects some of these options in a literal, but nothing checks a JavaScript caller. */
const unchecked = (options: unknown): object => options as object;

let sidecar: FakeSidecar;
let warnings: unknown[];
beforeEach(() => {
  sidecar = FakeSidecar.install();
  warnings = [];
  vi.spyOn(console, "error").mockImplementation((_, message) => void warnings.push(message));
});
afterEach(() => {
  sidecar.uninstall();
  vi.restoreAllMocks();
});

it("every exported error has the common base class", () => {
  const errors = Object.entries(tenure).filter(([name]) => /.Error$/u.test(name) && name !== "TenureError");
  expect(errors).toHaveLength(6);
  for (const [, type] of errors) expect(type).toHaveProperty("prototype", expect.any(tenure.TenureError));
});

describe("a lock that this process holds", () => {
  const attempt = (permits = 1): Promise<void> => withLock("a", noop, { timeoutMs: 10, permits });

  it("is attributed to the caller if the call is nested", async () => {
    const nested = /the caller already holds it, and locks are not reentrant$/u;
    await expect(withLock("a", () => withLock("b", () => attempt()))).rejects.toThrow(nested);
    await expect(run(() => attempt(), { lock: "a" })).rejects.toThrow(nested);
    const twice = withLock("a", () => withLock("a", () => attempt(2), { permits: 2 }), { permits: 2 });
    await expect(twice).rejects.toThrow(nested);
    await withLock("a", () => tryRun("a", noop));
    expect(warnings).toEqual([expect.stringMatching(nested)]);
  });

  it("is attributed to another call otherwise", async () => {
    const finish = Promise.withResolvers<void>();
    const holding = withLock("a", () => finish.promise);
    await expect(attempt()).rejects.toThrow(/it is held by another call in this process$/u);
    finish.resolve();
    await holding;
  });

  it("causes a warning if a nested call has no timeout, but is still granted after the holder", async () => {
    await Promise.all([withLock("a", noop), withLock("a", noop)]);
    expect(warnings).toEqual([]);
    await Promise.all(await withLock("a", () => [withLock("a", noop)]));
    expect(warnings).toEqual([expect.stringContaining('the lock "a", which the caller already holds')]);
  });
});

it("a second election for a lock causes a warning, unless the first is closing", async () => {
  const first = elect();
  const unrelated = elect({ lock: "a" });
  const closing = first.close();
  const second = elect();
  expect(warnings).toEqual([]);
  const third = elect();
  expect(warnings).toEqual([expect.stringContaining("already called elect() or run() for the default lock")]);
  await Promise.all([closing, unrelated.close(), second.close(), third.close()]);
});

describe("a skipped job", () => {
  it("causes a warning unless the occurrence has simply run", async () => {
    await tryRun("report", noop, { due: 1_000 });
    await tryRun("report", noop, { due: 1_000 });
    expect(warnings).toEqual([]);
    await tryRun("report", noop);
    expect(warnings).toEqual(['skipped job "report": the call is within the keep time of the last run']);
  });

  it("causes a warning if two node-cron tasks have one name", async () => {
    const key = "report:2030-01-01T00:00:00.000Z";
    expect(await Promise.all([runCoordinator.shouldRun(key), runCoordinator.shouldRun(key)])).toEqual([true, false]);
    await runCoordinator.onComplete(key);
    expect(warnings).toEqual([expect.stringContaining('several jobs are named "report"')]);
  });
});

describe("an option that cannot apply", () => {
  it("is rejected if the call could not work", async () => {
    await expect(withLock("a", noop, unchecked({ timeoutMs: "500" }))).rejects.toThrow("timeoutMs is '500'; expected");
    await expect(run(noop, { lock: "a", continuous: true })).rejects.toThrow("only to the default lock");
    expect(() => elect({ lock: "a", continuous: true })).toThrow(TypeError);
  });

  it("causes a warning if the call can proceed", async () => {
    expect(await tryRun("report", noop, { stopMs: -1, keepMs: -2 })).toBe(true);
    expect(warnings).toEqual([expect.stringMatching(/^keepMs is -2/u), expect.stringMatching(/^stopMs is -1/u)]);
  });

  it("is not mistaken for an occurrence in 1970", async () => {
    const options = unchecked({ due: null, keepMs: 0 });
    expect([await tryRun("report", noop, options), await tryRun("report", noop, options)]).toEqual([true, true]);
  });
});
