/** The workload must outlive the errors that the client documents, because its exit counts as a violation. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { createInterface } from "node:readline";
import { expect, it, onTestFinished } from "vitest";
import type { ClientMessage } from "../../src/features/locks/session/api.ts";
import { HANG_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { ClientDriver } from "./client-driver.ts";

/** A sidecar that grants the first request, and takes the lock back when `lose` is called. */
async function startSidecar() {
  const sidecar = { port: 0, lose: (): void => undefined };
  const server = createServer().on("upgrade", (_request, socket) => {
    onTestFinished(() => void socket.destroy());
    const send = (event: object): void => void socket.write(`${JSON.stringify(event)}\n`);
    socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tenure-session\r\n\r\n");
    send({ event: "hello", leaseMs: HANG_TIMEOUT_MS });
    createInterface({ input: socket }).on("line", (line) => {
      const message = JSON.parse(line) as ClientMessage;
      if (message.op === "renew") send({ event: "renewed", at: message.at, ttlMs: HANG_TIMEOUT_MS });
      if (message.op !== "acquire") return;
      const grant = { id: message.id, name: message.name, token: 7 };
      send({ event: "granted", ...grant, at: message.at, ttlMs: HANG_TIMEOUT_MS });
      sidecar.lose = () => send({ event: "lost", ...grant, reason: "expired" });
    });
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  sidecar.port = (server.address() as AddressInfo).port;
  return sidecar;
}

it("a job that loses its lock counts as acquired, and any other error of its work is passed on", async () => {
  const sidecar = await startSidecar();
  const driver = new ClientDriver(sidecar.port, "job");
  const interrupted = driver.tryAcquire("report", 1_000, async (grant) => {
    sidecar.lose();
    await waitFor(async () => expect((await grant.status()).untilMs).toBe(0));
  });
  await expect(interrupted).resolves.toBe("acquired");

  const failed = driver.tryAcquire("export", 1_000, () => Promise.reject(new Error("a defect")));
  await expect(failed).rejects.toThrow("a defect");
});
