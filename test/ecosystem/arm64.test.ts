/**
 * The image's programs for arm64 under QEMU, in a group with sidecars for amd64. Emulation shows nothing about speed,
 * memory ordering or page sizes.
 */
import { execFile, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { NODE_ARM64, SERVERS, toolSkipReason } from "../../scripts/tools.ts";
import { isAlive, startTenureRun, urlOf } from "../process/support/tenure-run.ts";
import { ROOT } from "../support/chart/helm.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { LocalGroup } from "../support/local-group.ts";
import { Singleton } from "../support/singletons.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { HANG_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";

const EMULATE = [join(import.meta.dirname, "support", "emulate.sh"), join(SERVERS.qemu, "bin", "qemu-execve-aarch64")];
const NODE = join(NODE_ARM64, "bin", "node");
const EMULATED = "app-0";
/** Emulation is many times slower than a real processor. */
const TIMING = { leaseDuration: "15s", heartbeatInterval: "2s" };
/** The program leaves a child in another session, which only a subreaper can find. */
const PROGRAM = ["--", "sh", "-c", 'setsid sleep 1000 & echo "token $TENURE_TOKEN, child $!"; wait'];

function hostSkipReason(): string | null {
  if (!existsSync("/usr/aarch64-linux-gnu/lib/libstdc++.so.6")) return "needs libstdc++6-arm64-cross";
  return spawnSync("sh", [...EMULATE, "true"]).status === 0 ? null : "needs binfmt_misc in a user namespace";
}

const reason = toolSkipReason("qemu", "node-arm64") ?? hostSkipReason();

const until = <T>(attempt: () => T | Promise<T>): Promise<T> => waitFor(attempt, HANG_TIMEOUT_MS / 2, 500);

function untilStarted(singleton: Singleton): Promise<{ readonly token: number; readonly child: number }> {
  return until(() => {
    const [, token, child] = /token (\d+), child (\d+)/u.exec(singleton.output) ?? expect.fail(singleton.output);
    return { token: Number(token), child: Number(child) };
  });
}

describe.skipIf(reason !== null)(`arm64${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let programs: string;
  let group: LocalGroup;

  function startEmulated(...args: readonly string[]): Singleton {
    const singleton = new Singleton([...EMULATE, join(programs, "tenure-run"), ...args], urlOf(group.member(EMULATED)));
    onTestFinished(() => singleton.stop());
    return singleton;
  }

  beforeAll(async () => {
    const directory = await createTemporaryDirectory();
    defer(() => directory.remove());
    programs = directory.path;
    const env = { ...process.env, CGO_ENABLED: "0", GOARCH: "arm64" };
    const build = ["build", "-buildvcs=false", "-trimpath", "-o", programs, "./cmd/..."];
    await promisify(execFile)("go", build, { cwd: join(ROOT, "clients", "go"), env });

    // As in the image, the launcher starts Node.js. The shell drops the path of this machine's Node.js.
    const launch = [...EMULATE, "sh", "-c", `shift; exec "$0" -- "${NODE}" "$@"`, join(programs, "tenure")];
    const command = (name: string): readonly string[] => (name === EMULATED ? launch : []);
    group = await LocalGroup.create({ size: 3, secure: true, command, ...TIMING });
    defer(() => group.stop());

    // The first member creates the group, and so leads it.
    const first = await group.startMember(EMULATED);
    await until(async () => expect(await first.cluster()).toMatchObject({ holder: EMULATED }));
    for (const name of group.names.slice(1)) await group.startMember(name);
  });

  it("leads a group with two sidecars for amd64, over mutual TLS", async () => {
    const leader = await group.untilFormed();

    expect(leader.name).toBe(EMULATED);
    expect(readFileSync(`/proc/${leader.child.pid}/maps`, "utf8")).toContain("aarch64-linux-gnu/lib/libstdc++");
  });

  it("runs a job on its schedule", async () => {
    const job = startEmulated("--lock=report", "--schedule=* * * * *", "--", "sh", "-c", 'echo "due $TENURE_DUE"');

    const outcome = async (): Promise<string> => (await group.member("app-1").request("GET", "/jobs")).text;
    await until(async () => expect(await outcome(), job.output).toContain('"succeeded"'));
    expect(job.output).toMatch(/^due \d+0$/mu);
  });

  it("stops a program with its detached child, and hands over to amd64", async () => {
    const emulated = startEmulated(...PROGRAM);
    const former = await untilStarted(emulated);
    const native = startTenureRun(urlOf(group.member("app-1")), PROGRAM);

    emulated.kill("SIGTERM");
    const successor = await untilStarted(native);

    assertSafety(() => {
      expect(successor.token).toBeGreaterThan(former.token);
      expect(isAlive(former.child), "the former program's child is running").toBe(false);
    });
  });
});
