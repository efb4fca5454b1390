/** Runs tenure-run's relay beside real sidecars, while clients write through every pod. */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { describe, expect, it, onTestFailed, onTestFinished } from "vitest";
import { newLoopbackAddress, RELAY_PORTS, type RelayPod, RelayPods, TENURE_RUN } from "../support/relay-pods.ts";
import { checkSafetyAtEnd } from "../support/safety.ts";
import type { Sidecar } from "../support/sidecar.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { Clients } from "./support/relay-clients.ts";

const STORE = join(import.meta.dirname, "support", "relay-store.ts");
const PROGRAM_LINE = /^program (\d+)$/mu;
const DEFAULT_MAX_HELD = 1_024;
const PROBE = { httpGet: { port: RELAY_PORTS.program, path: "/" }, periodSeconds: 1 };
const STARTUP_PROBE = `--startup-probe=${JSON.stringify({ ...PROBE, failureThreshold: 600 })}`;

class Application {
  readonly clients = new Clients();
  readonly pods: RelayPods;
  readonly #options: readonly string[];

  private constructor(pods: RelayPods, options: readonly string[]) {
    this.pods = pods;
    this.#options = options;
  }

  static async start(options: readonly string[] = []): Promise<Application> {
    const pods = await RelayPods.start(3);
    const application = new Application(pods, options);
    onTestFinished(() => pods.stop());
    onTestFinished(() => application.clients.stop());
    onTestFailed(() => console.error(pods.logs()));
    checkSafetyAtEnd(() => application.clients.violations());
    await Promise.all(pods.group.members.map((sidecar) => application.addPod(sidecar)));
    return application;
  }

  file(name: string): string {
    return join(this.pods.group.directory, name);
  }

  async addPod(sidecar: Sidecar): Promise<void> {
    const program = [process.execPath, STORE, String(RELAY_PORTS.program), this.pods.group.directory];
    const pod = await this.pods.run(sidecar, [STARTUP_PROBE, "--relay-wait=2m", ...this.#options, "--", ...program]);
    this.clients.addEndpoint(pod.address);
  }

  async until(what: string, condition: () => boolean): Promise<void> {
    await this.pods.group.until(what, () => (condition() ? true : null));
  }

  /** Waits until a program with a greater token has acknowledged a new write through each pod, and returns its pod. */
  async untilServed(pods: readonly RelayPod[], after = 0): Promise<{ leader: RelayPod; token: number }> {
    const first = this.clients.writes.length;
    const tokenAt = ({ address }: RelayPod): number =>
      this.clients.writes.slice(first).findLast((write) => write.address === address && write.token !== undefined)
        ?.token ?? 0;
    await this.until("a write through every pod", () => pods.every((pod) => tokenAt(pod) > after));
    const token = Math.max(...pods.map(tokenAt));
    const find = (): RelayPod | null => this.pods.all.find(({ run }) => run.output.includes(`token ${token} `)) ?? null;
    return { leader: await this.pods.group.until("the leader's log", find), token };
  }

  /** Transfers the lock to a program that does not become ready until the file `starting` is removed. */
  async stallHandover(): Promise<{ former: RelayPod; next: RelayPod }> {
    const { all, group } = this.pods;
    const findStarted = (except?: RelayPod): RelayPod | null =>
      all.find((pod) => pod !== except && PROGRAM_LINE.test(pod.run.output)) ?? null;
    const former = await group.until("the first program", () => findStarted());
    writeFileSync(this.file("starting"), "");
    expect((await former.sidecar.request("POST", "/cluster/transfer")).status).toBe(200);
    return { former, next: await group.until("the next program", () => findStarted(former)) };
  }

  /** Stops the clients and then the program, and checks that every write was acknowledged and saved. */
  async expectNothingLost(pods: readonly RelayPod[]): Promise<void> {
    const { leader } = await this.untilServed(pods);
    this.clients.stop();
    await this.until("all responses", () => this.clients.pending === 0);
    expect(this.clients.failures).toEqual([]);
    leader.run.kill("SIGTERM");
    expect(await leader.run.exited).toBe(0);
    const saved = readFileSync(this.file("saved"), "utf8").trim().split("\n");
    assertSafety(() => expect(new Set(saved).size, "no write is delivered twice").toBe(saved.length));
    // A program that loses its lock in a stall is killed before it can save, so a missing write is not a Violation.
    expect(saved.toSorted()).toEqual(this.clients.writes.map(({ id }) => id).toSorted());
  }
}

function signalProgram({ run }: RelayPod, signal: NodeJS.Signals): void {
  process.kill(Number(PROGRAM_LINE.exec(run.output)?.[1]), signal);
}

const needs = existsSync(TENURE_RUN) ? "" : " (needs go, and npm run build)";

describe.skipIf(needs !== "")(`the relay${needs}`, () => {
  it("refuses no connection and loses no write in transfers", async () => {
    const application = await Application.start();
    const { all } = application.pods;
    application.clients.start();
    let { leader, token } = await application.untilServed(all);
    for (let transfer = 0; transfer < 2; transfer += 1) {
      expect((await leader.sidecar.request("POST", "/cluster/transfer")).status).toBe(200);
      ({ leader, token } = await application.untilServed(all, token));
    }
    await application.expectNothingLost(all);
  });

  it("refuses no connection and loses no write in a rolling restart", async () => {
    const application = await Application.start();
    const { all, group } = application.pods;
    application.clients.start();
    const { leader } = await application.untilServed(all);
    for (const [index, pod] of [leader, ...all.filter((each) => each !== leader)].entries()) {
      await application.addPod(await group.startMember(`app-${index + 3}`));
      await application.untilServed(all.slice(-1));
      application.clients.removeEndpoint(pod.address);
      pod.run.kill("SIGTERM");
      // A native sidecar is terminated after the application. An ordinary one is terminated at the same time.
      if (index === 1) await pod.run.exited;
      pod.sidecar.kill("SIGTERM");
      await Promise.all([pod.run.exited, pod.sidecar.exited]);
      group.publish();
    }
    await application.expectNothingLost(all.slice(3));
  });

  it("holds connections after the leader's pod has crashed", async () => {
    const application = await Application.start();
    const { clients, pods } = application;
    clients.start();
    const { leader, token } = await application.untilServed(pods.all);
    clients.removeEndpoint(leader.address, 0);
    leader.run.kill("SIGKILL");
    await Promise.all([leader.sidecar.crash(), leader.run.exited]);
    const crashedAtMs = performance.now();
    const survivors = pods.all.filter((pod) => pod !== leader);
    await application.untilServed(survivors, token);
    clients.stop();
    await application.until("all responses", () => clients.pending === 0);
    expect(clients.failures.filter(({ sentAtMs }) => sentAtMs > crashedAtMs)).toEqual([]);
  });

  it("delivers nothing to a frozen program that resumes after its deadline", async () => {
    const application = await Application.start();
    const { clients, pods } = application;
    clients.start();
    const { leader, token } = await application.untilServed(pods.all);
    leader.run.kill("SIGSTOP");
    await leader.sidecar.pause();
    signalProgram(leader, "SIGSTOP");
    const others = pods.all.filter((pod) => pod !== leader);
    await application.untilServed(others, token);
    const queued = Array.from({ length: 20 }, () => clients.write(leader.address));
    await application.until("the frozen pod's kernel to accept", () => queued.every(({ isConnected }) => isConnected));
    signalProgram(leader, "SIGCONT");
    leader.run.kill("SIGCONT");
    leader.sidecar.resume();
    clients.stop();
    await application.until("all responses", () => clients.pending === 0);
    expect(queued.filter((write) => (write.token ?? 0) <= token)).toEqual([]);
  });

  it("resumes service after the program has hung", async () => {
    const probe = { ...PROBE, timeoutSeconds: 3, failureThreshold: 2, terminationGracePeriodSeconds: 1 };
    const application = await Application.start([`--liveness-probe=${JSON.stringify(probe)}`]);
    const { clients, pods } = application;
    // The clients start after the first liveness probe, because held connections would excuse its failures for a while.
    const isLive = ({ run }: RelayPod): boolean => run.output.split("probe passed").length > 2;
    await application.until("a liveness probe", () => pods.all.some(isLive));
    clients.start();
    const { leader, token } = await application.untilServed(pods.all);
    signalProgram(leader, "SIGSTOP");
    const others = pods.all.filter((pod) => pod !== leader);
    await application.untilServed(others, token);
    expect(await leader.run.exited).not.toBe(0);
    clients.stop();
    await application.until("every connection to end", () => clients.pending === 0);
  });

  it("holds its limit of connections, and resets the rest of ten times as many", async () => {
    const application = await Application.start();
    const { clients, pods } = application;
    const { former } = await application.stallHandover();

    // The batches are small enough for the kernel's accept queue.
    for (let batch = 0; batch < 80; batch += 1) {
      for (let count = 0; count < DEFAULT_MAX_HELD / 8; count += 1) clients.write(former.address);
      await application.until("the excess to be reset", () => clients.pending <= DEFAULT_MAX_HELD);
    }
    const counts = (): Promise<unknown> =>
      Promise.all(
        ["held_connections", "rejected_connections_total"].map((name) => former.sidecar.metric(`tenure_relay_${name}`)),
      );
    await waitFor(async () => expect(await counts()).toEqual([DEFAULT_MAX_HELD, 9 * DEFAULT_MAX_HELD]));
    rmSync(application.file("starting"));
    await application.until("all responses", () => clients.pending === 0);
    expect(clients.acknowledged.length).toBe(DEFAULT_MAX_HELD);
    expect(clients.failures.length).toBe(9 * DEFAULT_MAX_HELD);
    expect(former.run.output.match(/1024 are already held/gu)?.length).toBeLessThan(20);
    expect(pods.logs().match(/acquired the lock/gu)).toHaveLength(2);
  });

  it("delivers the connections that a pod holds when its own program crashes", async () => {
    const application = await Application.start(["--relay-max-held=5"]);
    const { clients } = application;
    const { next } = await application.stallHandover();
    for (let count = 0; count < 6; count += 1) clients.write(next.address);
    await application.until("five connections to be held", () => clients.pending === 5);
    signalProgram(next, "SIGKILL");
    rmSync(application.file("starting"));
    await application.until("all responses", () => clients.pending === 0);
    expect(clients.acknowledged).toHaveLength(5);
    expect(await next.run.exited).toBe(137);
  });

  it("reports a program without probes as not ready if it refuses every connection", async () => {
    const pods = await RelayPods.start(1);
    const clients = new Clients();
    onTestFinished(() => pods.stop());
    onTestFinished(() => clients.stop());
    const { address, sidecar } = await pods.run(await pods.group.holder(), ["--relay-wait=200ms", "sleep", "1000"]);
    const reaches = (state: string): Promise<void> =>
      waitFor(async () => expect(await sidecar.metric(`tenure_program_state{state="${state}"}`)).toBe(1));
    await reaches("ready");
    clients.addEndpoint(address);
    clients.start();
    await reaches("not-ready");
  });

  it("serves its peer port only to the addresses that the sidecar reports as other members", async () => {
    const application = await Application.start();
    const { all } = application.pods;
    application.clients.start();
    const { leader } = await application.untilServed(all);
    const outsider = newLoopbackAddress();
    const outsiderResponse = await requestAtPeerPort(leader, outsider);
    assertSafety(() => expect(outsiderResponse).toBe(""));
    // The log omits similar messages, so a second refusal before this one is logged could take its place.
    await application.until("the log message", () => leader.run.output.includes(`${outsider}, which is not a known`));
    const ownResponse = await requestAtPeerPort(leader, leader.address);
    assertSafety(() => expect(ownResponse).toBe(""));
    for (const { address } of all.filter((each) => each !== leader)) {
      expect(await requestAtPeerPort(leader, address)).toMatch(/^\+HTTP\/1.1 200/u);
    }
  });
});

/** Sends a relay's handshake and an HTTP request from the given address, and returns everything that is received. */
function requestAtPeerPort({ address }: RelayPod, localAddress: string): Promise<string> {
  const header = Buffer.alloc(3);
  header.writeUint16BE(RELAY_PORTS.program);
  const socket = connect({ host: address, port: RELAY_PORTS.peer, localAddress });
  socket.write(Buffer.concat([Buffer.from("tenure-relay/1\n"), header, Buffer.from("GET / HTTP/1.0\r\n\r\n")]));
  let received = "";
  socket.on("data", (data: Buffer) => (received += data.toString())).on("error", () => undefined);
  return new Promise((resolve) => void socket.on("close", () => resolve(received)));
}
