/** Runs tenure-run in a group in which one sidecar has version 0.7.0, which knows nothing of the program's state. */
import { describe, expect, it, onTestFinished } from "vitest";
import { startGroup } from "../support/process-test.ts";
import { unpackProgram } from "../support/released.ts";
import { MAIN } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { waitFor } from "../support/timeout.ts";
import { NEEDS, startTenureRun, urlOf, waitForOutput } from "./support/tenure-run.ts";

const SLEEPER = ["sh", "-c", "echo up; exec sleep 1000"];

describe.skipIf(NEEDS !== "")(`tenure-run with a sidecar of 0.7.0${NEEDS}`, () => {
  it("runs the program, whose state the other pods report as unknown instead of as a failure", async () => {
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const released = await unpackProgram("0.7.0", directory.path);
    const group = await startGroup({
      size: 2,
      leaseDuration: "4s",
      main: (name) => (name === "app-0" ? released : MAIN),
    });
    const [older, current] = [group.member("app-0"), group.member("app-1")];
    const first = startTenureRun(urlOf(current), SLEEPER);
    await waitFor(async () => expect((await current.cluster()).program?.state).toBe("ready"));

    const second = startTenureRun(urlOf(older), SLEEPER);
    first.kill("SIGTERM");
    await waitForOutput(second, "up\n");
    await waitFor(async () => expect(await current.cluster()).toMatchObject({ holder: "app-0", program: null }));
    second.kill("SIGTERM");
    expect([await first.exited, await second.exited]).toEqual([143, 143]);
    expect(second.output).not.toMatch(/warning|not_found/u);
    expect(await older.faults("frame_malformed")).toBe(0);
    expect(await current.metric("tenure_program_failures_total")).toBe(0);
  });
});
