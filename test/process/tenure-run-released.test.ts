/** Runs the last release's tenure-run beside the current sidecar, and the reverse, in one group. */
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { beforeAll, describe, expect, it, onTestFailed, onTestFinished } from "vitest";
import { buildTenureRun } from "../../scripts/build.ts";
import { RELEASED_VERSION, unpackClients, unpackProgram } from "../support/last-release.ts";
import { startGroup } from "../support/process-test.ts";
import { RELAY_PORTS, RelayPods } from "../support/relay-pods.ts";
import { MAIN, type Sidecar } from "../support/sidecar.ts";
import { Singleton } from "../support/singletons.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { waitFor } from "../support/timeout.ts";
import { NEEDS, TENURE_RUN, urlOf, waitForOutput } from "./support/tenure-run.ts";

const SLEEPER = ["sh", "-c", "echo up; exec sleep 1000"];
const GREETER = `net.createServer((socket) => socket.on("error", () => {}).end(process.env.TENURE_POD_IP))
  .listen(${RELAY_PORTS.program}, process.env.TENURE_POD_IP)`;

interface Pod {
  readonly sidecar: Sidecar;
  run(...args: readonly string[]): Singleton;
}

let released: { readonly sidecar: string; readonly tenureRun: string };

function podOf(sidecar: Sidecar, tenureRun: string): Pod {
  const run = (...args: readonly string[]): Singleton => {
    const singleton = new Singleton([tenureRun, ...args], urlOf(sidecar));
    onTestFinished(() => singleton.stop());
    onTestFailed(() => console.error(singleton.output));
    return singleton;
  };
  return { sidecar, run };
}

/** In each pod, tenure-run and the sidecar have different versions. */
async function startPods(): Promise<readonly [Pod, Pod]> {
  const main = (name: string): string => (name === "app-0" ? released.sidecar : MAIN);
  const group = await startGroup({ size: 2, leaseDuration: "4s", main });
  return [podOf(group.member("app-0"), TENURE_RUN), podOf(group.member("app-1"), released.tenureRun)];
}

describe.skipIf(NEEDS !== "")(`tenure-run and the sidecar, mixed with ${RELEASED_VERSION}${NEEDS}`, () => {
  beforeAll(async () => {
    const { path, remove } = await createTemporaryDirectory();
    unpackClients(path);
    if (!buildTenureRun(path)) throw new Error("building the tenure-run of the last release needs a recent Go");
    released = { sidecar: await unpackProgram(path), tenureRun: join(path, "dist", "tenure-run") };
    return remove;
  });

  it("hand a program over in both directions, and report its state", async () => {
    const [first, second] = await startPods();
    let previous: Singleton | undefined;
    for (const { sidecar, run } of [first, second, first]) {
      const program = run(...SLEEPER);
      previous?.kill("SIGTERM");
      await waitForOutput(program, "up\n");
      const expected = { holder: sidecar.name, program: { state: "ready" } };
      for (const pod of [first, second]) {
        await waitFor(async () => expect(await pod.sidecar.cluster()).toMatchObject(expected));
      }
      if (previous !== undefined) expect(await previous.exited).toBe(143);
      previous = program;
    }
  });

  it("run an occurrence once, and explain the skip", async () => {
    const [first, second] = await startPods();
    for (const [runner, late] of [
      [first, second],
      [second, first],
    ] as const) {
      const job = ["--lock", runner.sidecar.name, "--try", "--due", new Date().toISOString(), "echo", "working"];
      const run = runner.run(...job);
      expect([await run.exited, run.output]).toEqual([0, expect.stringContaining("working")]);

      const skip = late.run(...job);
      expect(await skip.exited).toBe(0);
      expect(skip.output).toMatch(/^tenure-run: skipped job "app-\d": this occurrence .+\n$/u);
    }
  });

  it("make another attempt after a failure", async () => {
    const script = 'echo "attempt=$TENURE_ATTEMPT"; [ "$TENURE_ATTEMPT" = 2 ]';
    const calls = (await startPods()).map(({ sidecar, run }) =>
      run("--lock", sidecar.name, "--try", "--attempts", "2", "sh", "-c", script),
    );
    for (const call of calls) {
      expect(await call.exited).toBe(0);
      expect(call.output.match(/^attempt=\d$/gmu)).toEqual(["attempt=1", "attempt=2"]);
    }
  });

  it("relay connections to a leader of either version", async () => {
    const pods = await RelayPods.start(2);
    onTestFinished(() => pods.stop());
    onTestFailed(() => console.error(pods.logs()));
    const args = ["--relay-wait=2m", "--", process.execPath, "-e", GREETER];
    const current = await pods.run(pods.group.member("app-0"), args);
    const older = await pods.run(pods.group.member("app-1"), args, released.tenureRun);

    for (const [leader, follower] of [
      [current, older],
      [older, current],
    ] as const) {
      await waitFor(async () => {
        const { holder } = await leader.sidecar.cluster();
        if (holder !== leader.sidecar.name) await follower.sidecar.request("POST", "/cluster/transfer");
        expect(holder).toBe(leader.sidecar.name);
      });
      expect(await text(connect(RELAY_PORTS.front, follower.address))).toBe(leader.address);
    }
  });
});
