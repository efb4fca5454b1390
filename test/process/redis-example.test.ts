/** Runs the container command that the chart renders for examples/kubernetes/redis.yaml, with a real Redis. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, it } from "vitest";
import { at, needs, podSpecOf, render, ROOT } from "../support/chart/helm.ts";
import { missingProgram } from "../support/example-worker.ts";
import { startGroup } from "../support/process-test.ts";
import type { Singleton } from "../support/singletons.ts";
import { assertSafety } from "../support/violation.ts";
import { freePort } from "./support/free-port.ts";
import { NEEDS, startTenureRun, urlOf, waitForOutput } from "./support/tenure-run.ts";

const missing = missingProgram(["redis-server", "redis-cli"]);
const reason = missing === null ? NEEDS : ` (needs ${missing})`;
/** A loopback address that only this process uses, so a free port on it stays free. */
const POD_IP = `127.${64 + (process.pid >> 16)}.${(process.pid >> 8) & 255}.${process.pid & 255}`;

describe.skipIf(reason !== "")(`the Redis example${reason}`, () => {
  needs("helm");

  it("keeps an acknowledged write when Redis is killed", async () => {
    const group = await startGroup({ size: 1, leaseDuration: "10s" });
    const rendering = render({ args: ["--values", join(ROOT, "examples", "kubernetes", "redis.yaml")] });
    const command = at(podSpecOf(rendering.get("Deployment")), "containers", 0, "command") as readonly string[];
    const [port, relayPort, peerPort] = (await Promise.all([freePort(), freePort(), freePort()])).map(String);
    const args = command
      .slice(1)
      .map((argument) =>
        argument
          .replace("=17400:6379", `=${relayPort}:${port}`)
          .replace("=7401", `=${peerPort}`)
          .replace("redis-cli ping", `redis-cli -h ${POD_IP} -p ${port} ping`)
          .replace('"redis-cli"', `"redis-cli","-h","${POD_IP}","-p","${port}"`)
          .replace("/data", group.directory),
      );
    // The official image disables the protected mode too.
    args.push("--bind", POD_IP, "--port", String(port), "--protected-mode", "no");

    const start = async (): Promise<Singleton> => {
      const singleton = startTenureRun(urlOf(group.member("app-0")), args, { TENURE_POD_IP: POD_IP });
      await waitForOutput(singleton, "acquired the lock");
      return singleton;
    };
    const redis = async (...words: readonly string[]): Promise<string> =>
      (await promisify(execFile)("redis-cli", ["-h", POD_IP, "-p", String(relayPort), ...words])).stdout.trim();

    const first = await start();
    const pid = Number(/^process_id:(\d+)/mu.exec(await redis("INFO", "server"))?.[1]);
    expect(await redis("SET", "order", "42")).toBe("OK");
    process.kill(pid, "SIGKILL");
    await first.exited;
    await start();
    const stored = await redis("GET", "order");
    // An error response, such as LOADING, does not show that the write was lost.
    assertSafety(() => expect(stored, "the acknowledged write").not.toBe(""));
    expect(stored).toBe("42");
  });
});
