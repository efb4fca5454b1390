/** Runs the transport contract against each implementation. */
import { present } from "../../src/base/assert.ts";
import { faultless } from "../simulation/faultless.ts";
import { Life } from "../simulation/node-process.ts";
import { outsideMicrotasks } from "../simulation/microtasks.ts";
import { lookOnlyFor } from "../simulation/violation.ts";
import { World } from "../simulation/world.ts";
import { TIMING } from "../support/timing.ts";
import { SocketWorld, tlsWorld } from "../support/transport-world.ts";
import { transportContract } from "./transport.contract.ts";

const MACHINES = 8;
const STEP_MS = 5;

transportContract("TCP", () => Promise.resolve(new SocketWorld(null)));

transportContract("mutual TLS", tlsWorld);

transportContract("simulated", () => {
  // No nodes run behind these transports, so the test messages would violate the simulator's other invariants.
  lookOnlyFor("connections");
  const nodes = Array.from({ length: MACHINES }, () => ({ timing: TIMING, priority: 0 }));
  const world = new World(1, (drawn) => faultless(drawn, nodes, 1));
  world.around.stormy = false;
  const machines = world.machines.values();
  const end = new AbortController();
  const passTime = async (): Promise<void> => {
    while (!end.signal.aborted) await outsideMicrotasks(() => world.runUntil(world.agenda.nowMs + STEP_MS));
  };
  const stopped = passTime();
  return Promise.resolve({
    start: async (local, handlers) => {
      const machine = present(machines.next().value, "a simulated machine must be available");
      machine.life = new Life(machine, world.around);
      await machine.life.transport.start(local, handlers);
      return machine.life.transport;
    },
    close: () => {
      end.abort();
      return stopped;
    },
  });
});
