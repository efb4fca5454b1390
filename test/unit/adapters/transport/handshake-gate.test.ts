/** Tests how a HandshakeGate closes. tls.test.ts covers its limits. */
import { once } from "node:events";
import { connect, createServer } from "node:net";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { HandshakeGate } from "../../../../src/adapters/transport/handshake-gate.ts";
import { HandshakeRateLimiter } from "../../../../src/adapters/transport/handshake-rate-limiter.ts";

it("closes without an error if the remote end closed first", async () => {
  const server = createServer((socket) => socket.end()).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  // A TCP server always returns an AddressInfo.
  const { port } = server.address() as AddressInfo;
  const socket = connect({ host: "127.0.0.1", port });
  const gate = new HandshakeGate(socket, "127.0.0.1", new HandshakeRateLimiter());
  const errors: Error[] = [];
  gate.on("error", (error) => errors.push(error));
  await once(socket, "finish");
  gate.end();
  await once(gate, "close");
  expect(errors).toEqual([]);
});
