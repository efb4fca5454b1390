/** Message listeners that run only in the leader, with real brokers and on each major version of Spring Boot. */
import { spawn } from "node:child_process";
import { globSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { createInterface } from "node:readline";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { missingProgram } from "../../support/example-worker.ts";
import { claimsOf, violationsOf } from "../../support/oracle.ts";
import { startGroup } from "../../support/process-test.ts";
import { checkSafetyAtEnd } from "../../support/safety.ts";
import { waitFor } from "../../support/timeout.ts";
import { compileModules, compileSources, downloadJars, JVM_OPTIONS } from "../java.ts";
import { Application, duringTask, failureOfTests, LINT, STARTER } from "./application.ts";

const VERSIONS = [
  {
    boot: "3.5.7",
    broker: "6.1.8",
    junit: "1.12.2",
    integration: "6.5.2",
    kafka: "org.springframework.kafka:spring-kafka:3.3.10",
  },
  { boot: "4.2.1", broker: "6.4.1", junit: "6.1.3", integration: "7.2.1", kafka: `${STARTER}-kafka:4.2.1` },
];
/** A broker inside the application must match the client that its Spring Boot selects. */
const activeMq = (version: string): string => `org.apache.activemq:activemq-broker:${version}`;
const BROKERS = ["org.springframework.kafka:spring-kafka-test:4.2.1", activeMq("6.4.1")];

const LISTENERS = [
  {
    name: "a JMS listener",
    broker: "jms",
    args: ["OrderListener", "--spring.jms.listener.auto-startup=false", "--spring.jms.listener.receive-timeout=1s"],
  },
  { name: "a custom factory's JMS listener", broker: "jms", args: ["OrderFactory"] },
  { name: "a role's JMS adapter", broker: "jms", args: ["OrderFlow", "--tenure.election.role=leader"] },
  {
    name: "a Kafka listener",
    broker: "kafka",
    args: [
      "OrderService$Kafka",
      "--spring.kafka.listener.immediate-stop=true",
      "--spring.kafka.consumer.auto-offset-reset=earliest",
    ],
    // Kafka's stop() itself waits for 10 s, so the message has to outlast the default drain timeout.
    env: { TENURE_DRAIN_TIMEOUT: "60s" },
  },
];

const sourcesIn = (directory: string): string[] => globSync(join(import.meta.dirname, directory, "*.java"));

/** Returns the setting with which an application connects to the broker. */
async function startBroker(kind: string): Promise<string> {
  const jars = await downloadJars(BROKERS);
  const classPath = [compileSources(sourcesIn("broker"), [jars], LINT), jars].join(delimiter);
  const directory = mkdtempSync(join(tmpdir(), "tenure-test-"));
  const child = spawn("java", [...JVM_OPTIONS, `-Djava.io.tmpdir=${directory}`, "-cp", classPath, "Broker", kind], {
    cwd: directory,
    stdio: ["ignore", "pipe", "inherit"],
  });
  onTestFinished(() => {
    child.kill("SIGKILL");
    rmSync(directory, { recursive: true, maxRetries: 3 });
  });

  const lines: string[] = [];
  createInterface({ input: child.stdout }).on("line", (line) => lines.push(line));
  return waitFor(() => {
    const setting = lines.find((line) => line.startsWith("--spring."));
    if (setting === undefined) throw new Error(`the broker has not started:\n${lines.join("\n")}`);
    return setting;
  });
}

function numbersOf(kind: string, applications: readonly Application[]): number[] {
  const events = applications.flatMap((application) => application.events).filter((event) => event.kind === kind);
  return events.map(({ value }) => value).toSorted((left, right) => left - right);
}

/** Waits for ten new messages, and for all earlier ones. Each must have been handled exactly once. */
async function untilCaughtUp(applications: readonly Application[]): Promise<void> {
  const last = Math.max(...numbersOf("began", applications)) + 10;
  await waitFor(() => {
    const numbers = numbersOf("ended", applications);
    expect(numbers).toContain(last);
    expect(numbers).toEqual([...numbers.keys()]);
  });
}

const describeWithJava = describe.skipIf(missingProgram(["javac", "mvn"]) !== null);

describeWithJava.each(VERSIONS)("messages in Spring Boot $boot (needs javac and mvn)", (versions) => {
  let classPath = "";

  beforeAll(async () => {
    const modules = await compileModules();
    const jars = await downloadJars([
      ...["activemq", "integration", "test"].map((name) => `${STARTER}-${name}:${versions.boot}`),
      `org.springframework.integration:spring-integration-jms:${versions.integration}`,
      `org.junit.platform:junit-platform-console:${versions.junit}`,
      versions.kafka,
      activeMq(versions.broker),
    ]);
    const programs = compileSources(sourcesIn("messages"), [...modules, jars], LINT);
    classPath = [programs, ...modules, jars].join(delimiter);
  });

  it.for(LISTENERS)("lets $name finish in a transfer and in a deletion", async ({ broker, args, env = {} }) => {
    const command = ["OrderService", ...args, await startBroker(broker)];
    const group = await startGroup({ size: 3, defaultTiming: true, env });
    const holder = await group.untilFormed();
    const first = new Application(holder, classPath, ...command);
    const token = await first.seen("handled");
    const second = new Application(group.member(holder.name === "app-0" ? "app-1" : "app-0"), classPath, ...command);
    checkSafetyAtEnd(() => violationsOf(claimsOf([...first.actions, ...second.actions])));
    await second.seen("ready");
    expect(second.events.map(({ kind }) => kind)).toEqual(["ready"]);

    await duringTask(first, token, () => first.sidecar.request("POST", "/transfer"));
    const secondToken = await second.seen("handled", token + 1);
    // A consumer that the first pod has left open would withhold messages only until that pod leads again.
    await untilCaughtUp([first, second]);

    await duringTask(second, secondToken, () => second.child.kill("SIGTERM"));
    await first.seen("handled", secondToken + 1);
    await expect.poll(() => second.child.exitCode).toBe(143);

    expect(numbersOf("ended", [second])).toEqual(numbersOf("began", [second]));
    await untilCaughtUp([first, second]);
    expect([...first.log, ...second.log].filter((line) => /(?:WARN|ERROR).*tenure: |interrupted/u.test(line))).toEqual(
      [],
    );
  });

  it("passes ContainerTest", async ({ signal }) => {
    expect(await failureOfTests("ContainerTest", classPath, signal)).toBeNull();
  });
});
