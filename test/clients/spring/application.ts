/** Runs the Spring Boot applications and JUnit tests in this directory, and collects the events that they print. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { onTestFailed, onTestFinished } from "vitest";
import type { Action } from "../../support/oracle.ts";
import { startGroup } from "../../support/process-test.ts";
import type { Sidecar } from "../../support/sidecar.ts";
import { waitFor } from "../../support/timeout.ts";
import { JVM_OPTIONS } from "../java.ts";

export const STARTER = "org.springframework.boot:spring-boot-starter";
/** Spring's classes refer to annotations that are not on the class path. */
export const LINT = ["-Xlint:all,-classfile", "-Werror"];
/** A successor would start within this time if the lock were released too early. */
const TASK_MS = 3_000;

const SETTINGS = [
  "--tenure.election.enabled=true",
  "--spring.cloud.kubernetes.leader.role=reports",
  "--server.address=127.0.0.1",
  "--server.port=0",
  "--management.endpoints.web.exposure.include=health,info",
  "--management.endpoint.health.probes.enabled=true",
];

interface PrintedEvent {
  readonly kind: string;
  /** The port of "ready", the message of "began" and "ended", and the token of any other event. */
  readonly value: number;
  readonly atMs: number;
}

export class Application {
  readonly sidecar: Sidecar;
  readonly child: ChildProcess;
  readonly events: PrintedEvent[] = [];
  readonly log: string[] = [];
  readonly #directory = mkdtempSync(join(tmpdir(), "tenure-test-"));

  constructor(sidecar: Sidecar, classPath: string, ...command: readonly string[]) {
    const child = spawn("java", [...JVM_OPTIONS, "-cp", classPath, ...command, ...SETTINGS], {
      cwd: this.#directory,
      env: { ...process.env, TENURE_URL: `http://127.0.0.1:${sidecar.ports.api}` },
      stdio: ["ignore", "pipe", "inherit"],
    });
    this.sidecar = sidecar;
    this.child = child;

    createInterface({ input: child.stdout }).on("line", (line) => {
      const [prefix, kind = "", value, atMs] = line.split(" ");
      if (prefix === "event") this.events.push({ kind, value: Number(value), atMs: Number(atMs) });
      else this.log.push(line);
    });

    onTestFailed(() => console.error(`${sidecar.name}:\n${this.log.join("\n")}`));
    onTestFinished(() => {
      child.kill("SIGKILL");
      rmSync(this.#directory, { recursive: true });
    });
  }

  /** The moments at which the application began a term, or worked in its scheduled method or message handler. */
  get actions(): readonly Action[] {
    return this.events
      .filter(({ kind }) => kind === "granted" || kind === "reporting")
      .map(({ value, atMs }) => ({ name: this.sidecar.name, token: value, atMs }));
  }

  /** Waits for an event whose value is at least `minimum`, and returns that value. */
  seen(kind: string, minimum = 0): Promise<number> {
    return waitFor(() => {
      const event = this.events.find((each) => each.kind === kind && each.value >= minimum);
      if (event === undefined)
        throw new Error(`${this.sidecar.name} has not printed "${kind}" with ${minimum} or more`);
      return event.value;
    });
  }

  set(condition: "slow" | "broken", isOn: boolean): void {
    if (isOn) writeFileSync(join(this.#directory, condition), "");
    else rmSync(join(this.#directory, condition));
  }

  async request(path: string, method = "GET"): Promise<unknown> {
    const text = await (await fetch(`http://127.0.0.1:${await this.seen("ready")}${path}`, { method })).text();
    return text === "" ? null : (JSON.parse(text) as unknown);
  }
}

/** Ends the leader's term during its scheduled method or message handler, which continues for a while. */
export async function duringTask(leader: Application, token: number, endTerm: () => unknown): Promise<void> {
  leader.set("slow", true);
  await leader.seen("reporting", token);

  const ended = endTerm();
  await leader.seen("revoked", token);
  await delay(TASK_MS);
  leader.set("slow", false);
  await ended;
}

/** Runs a JUnit class. Returns its output if it has failed, and otherwise null. */
export async function failureOfTests(
  testClass: string,
  classPath: string,
  signal: AbortSignal,
): Promise<string | null> {
  // The address of a stopped sidecar keeps the test away from one that a developer runs on the default port.
  const sidecar = await (await startGroup({ size: 1 })).untilFormed();
  const env = { ...process.env, TENURE_URL: `http://127.0.0.1:${sidecar.ports.api}` };
  await sidecar.crash();

  const launcher = [...JVM_OPTIONS, "-cp", classPath, "org.junit.platform.console.ConsoleLauncher", "execute"];
  const options = ["--select-class", testClass, "--fail-if-no-tests", "--disable-ansi-colors"];
  return new Promise((resolve) => {
    execFile("java", [...launcher, ...options], { env, signal }, (error, stdout, stderr) =>
      resolve(error === null ? null : stdout + stderr),
    );
  });
}
