/** Runs the transport contract against real sockets, whose handshakes, pings and probes have timeouts. */
import { transportContract } from "../../../contract/transport.contract.ts";
import { WAIT_TIMEOUT_MS } from "../../../support/timeout.ts";
import { TransportFixture, tlsFixture } from "../../../support/transport-fixture.ts";

transportContract("TCP", () => Promise.resolve(new TransportFixture(null)), WAIT_TIMEOUT_MS);

transportContract("mutual TLS", tlsFixture, WAIT_TIMEOUT_MS);
