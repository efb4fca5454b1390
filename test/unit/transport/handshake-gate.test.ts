/** How the gate between TCP and TLS closes. Its limits are tested in tls.test.ts. */
import { once } from "node:events";
import { connect, createServer } from "node:net";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { HandshakeGate } from "../../../src/transport/handshake-gate.ts";
import { HandshakeRateLimiter } from "../../../src/transport/handshake-rate-limiter.ts";

it("closes without a fault when the other end was first", async () => {
  const server = createServer((socket) => socket.end()).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  // An address of a server that listens on a port.
  const { port } = server.address() as AddressInfo;
  const socket = connect({ host: "127.0.0.1", port });
  const gate = new HandshakeGate(socket, "127.0.0.1", new HandshakeRateLimiter());
  const faults: Error[] = [];
  gate.on("error", (error) => faults.push(error));
  await once(socket, "finish");
  gate.end();
  await once(gate, "close");
  expect(faults).toEqual([]);
});
