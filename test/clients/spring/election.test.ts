/** The Spring module's leader election, in real applications on each major version of Spring Boot. */
import { globSync } from "node:fs";
import { delimiter, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { beforeAll, describe, expect, it } from "vitest";
import { missingProgram } from "../../support/example-worker.ts";
import { claimsOf, violationsOf } from "../../support/oracle.ts";
import { startGroup } from "../../support/process-test.ts";
import { checkSafetyAtEnd } from "../../support/safety.ts";
import { waitFor } from "../../support/timeout.ts";
import { compileModules, compileSources, downloadJars } from "../java.ts";
import { Application, duringTask, failureOfTests, LINT, STARTER } from "./application.ts";

const VERSIONS = [
  { boot: "3.5.7", spring: "6.2.12", shedLock: "6.10.0", junit: "1.12.2" },
  { boot: "4.2.1", spring: "7.1.1", shedLock: "7.12.0", junit: "6.1.3" },
];
const SCHEDULERS = ["default", "thread-per-run", "virtual-threads"];

/** Starts two services in a group of three pods, and returns once the first leads and the second is ready. */
async function startServices(
  classPath: string,
  profile = "default",
): Promise<{ first: Application; second: Application; token: number }> {
  const group = await startGroup({ size: 3, defaultTiming: true });
  const holder = await group.untilFormed();
  const command = ["Service", `--spring.profiles.active=${profile}`];
  if (profile === "virtual-threads") command.push("--spring.threads.virtual.enabled=true");
  const first = new Application(holder, classPath, ...command);
  const token = await first.seen("polled");

  const second = new Application(group.member(holder.name === "app-0" ? "app-1" : "app-0"), classPath, ...command);
  checkSafetyAtEnd(() => violationsOf(claimsOf([...first.actions, ...second.actions])));
  await waitFor(async () => expect(await second.request("/actuator/info")).toEqual(infoOf(first, false)));
  return { first, second, token };
}

function infoOf(leader: Application, isLeader: boolean): unknown {
  return { leaderElection: { leaderId: leader.sidecar.name, role: "reports", isLeader } };
}

const describeWithJava = describe.skipIf(missingProgram(["javac", "mvn"]) !== null);

describeWithJava.each(VERSIONS)("the election in Spring Boot $boot (needs javac and mvn)", (versions) => {
  const { boot, spring, shedLock, junit } = versions;
  let classPath = "";
  let minimalClassPath = "";

  beforeAll(async () => {
    const modules = await compileModules();
    const starters = ["web", "actuator", "integration", "test"].map((name) => `${STARTER}-${name}:${boot}`);
    const jars = await downloadJars([
      ...starters,
      `org.springframework:spring-context:${spring}`,
      `net.javacrumbs.shedlock:shedlock-spring:${shedLock}`,
      `org.junit.platform:junit-platform-console:${junit}`,
    ]);
    const programs = compileSources(globSync(join(import.meta.dirname, "*.java")), [...modules, jars], LINT);
    classPath = [programs, ...modules, jars].join(delimiter);
    minimalClassPath = [programs, ...modules, await downloadJars([`${STARTER}:${boot}`])].join(delimiter);
  });

  it.for(SCHEDULERS)("starts when ready, and lets a task finish in a transfer and a deletion (%s)", async (profile) => {
    const { first, second, token } = await startServices(classPath, profile);
    expect(first.events[0]?.kind).toBe("ready");
    expect(await first.request("/actuator/info")).toEqual(infoOf(first, true));
    expect(await second.request("/actuator/health")).toMatchObject({ status: "UP" });
    expect(await second.request("/actuator/health/readiness")).toEqual({ status: "UP" });
    expect(second.events.map(({ kind }) => kind)).toEqual(["ready"]);

    await duringTask(first, token, () => first.sidecar.request("POST", "/transfer"));
    expect(first.log.includes("reporting in a virtual thread")).toBe(profile === "virtual-threads");
    const pollCount = first.events.filter(({ kind }) => kind === "polled").length;
    const secondToken = await second.seen("polled", token + 1);

    await duringTask(second, secondToken, () => second.child.kill("SIGTERM"));
    await first.seen("polled", secondToken + 1);
    expect(first.events.filter(({ kind, value }) => kind === "polled" && value === token)).toHaveLength(pollCount);
    await expect.poll(() => second.child.exitCode).toBe(143);
    expect([...first.log, ...second.log].filter((line) => /(?:WARN|ERROR).*tenure: /u.test(line))).toEqual([]);
  });

  it("moves on after a yield, a failing listener and a crash", async () => {
    const { first, second, token } = await startServices(classPath);

    second.set("broken", true);
    await first.request("/yield", "POST");
    const failedToken = await second.seen("revoked", token + 1);
    const nextToken = await first.seen("polled", failedToken + 1);
    await expect.poll(() => second.log.join("\n")).toContain("the broker is down");
    expect(await second.request("/actuator/health")).toMatchObject({ status: "UP" });

    second.set("broken", false);
    first.child.kill("SIGKILL");
    await first.sidecar.crash();
    await second.seen("polled", nextToken + 1);
    await expect.poll(() => second.request("/actuator/info")).toEqual(infoOf(second, true));
  });

  it("replaces an unready leader with the README's listener", async () => {
    const { first, second, token } = await startServices(classPath);
    await first.request("/unready", "POST");
    await second.seen("polled", token + 1);
    expect(first.log.join("\n")).toContain("the application is not ready");
  });

  it("needs no optional dependency, keeps the JVM alive, and lets a listener exit", async () => {
    const sidecar = await (await startGroup({ size: 1, defaultTiming: true })).untilFormed();
    const worker = new Application(
      sidecar,
      minimalClassPath,
      "Worker",
      "--spring.lifecycle.timeout-per-shutdown-phase=1h",
    );
    await worker.seen("granted");
    await delay(1_000);
    expect(worker.log.join("\n")).not.toContain("revoked");

    await sidecar.crash();
    await expect.poll(() => worker.child.exitCode).toBe(3);
  });

  it.for(["LeadershipTest", "NoSidecarTest", "SchedulerTest", "SuiteTest"])(
    "passes %s",
    async (testClass, { signal }) => {
      expect(await failureOfTests(testClass, classPath, signal)).toBeNull();
    },
  );
});
