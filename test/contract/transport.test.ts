/** Runs the contract of transports on each of them. */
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
  // There are no nodes behind these transports, so what is said breaks the rules of nodes.
  lookOnlyFor("connections");
  const nodes = Array.from({ length: MACHINES }, () => ({ timing: TIMING, priority: 0 }));
  const world = new World(1, (drawn) => faultless(drawn, nodes, 1));
  world.around.stormy = false;
  const machines = world.machines.values();
  const end = new AbortController();
  const passTime = async (): Promise<void> => {
    while (!end.signal.aborted) await outsideMicrotasks(() => world.runUntil(world.agenda.nowMs + STEP_MS));
  };
  const isOver = passTime();
  return Promise.resolve({
    start: async (local, handlers) => {
      const machine = present(machines.next().value, "a machine is free");
      machine.life = new Life(machine, world.around);
      await machine.life.transport.start(local, handlers);
      return machine.life.transport;
    },
    close: () => {
      end.abort();
      return isOver;
    },
  });
});
