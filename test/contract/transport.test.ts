/** Runs the transport contract against the simulated network. */
import { present } from "../../src/base/assert.ts";
import { faultless } from "../simulation/configuration/faultless.ts";
import { NodeProcess } from "../simulation/engine/node-process.ts";
import { outsideMicrotasks } from "../simulation/engine/microtasks.ts";
import { checkOnly } from "../simulation/invariants/violation.ts";
import { World } from "../simulation/engine/world.ts";
import { HANG_TIMEOUT_MS } from "../support/timeout.ts";
import { TIMING } from "../support/timing.ts";
import { transportContract, type TransportWorld } from "./transport.contract.ts";

const MACHINES = 8;
const STEP_MS = 5;

function simulatedWorld(): Promise<TransportWorld> {
  // No nodes run behind these transports, so the test messages would violate the simulator's other invariants.
  checkOnly("connections");
  const nodes = Array.from({ length: MACHINES }, () => ({ timing: TIMING, priority: 0 }));
  const world = new World(1, (drawn) => faultless(drawn, nodes, 1));
  world.env.isFaultPhase = false;
  const machines = world.machines.values();
  const end = new AbortController();
  const passTime = async (): Promise<void> => {
    while (!end.signal.aborted) await outsideMicrotasks(() => world.runUntil(world.scheduler.nowMs + STEP_MS));
  };
  const stopped = passTime();
  return Promise.resolve({
    start: async (local, handlers) => {
      const machine = present(machines.next().value, "a simulated machine must be available");
      machine.sidecar = new NodeProcess(machine, world.env);
      await machine.sidecar.transport.start(local, handlers);
      return machine.sidecar.transport;
    },
    close: () => {
      end.abort();
      return stopped;
    },
  });
}

transportContract("simulated", simulatedWorld, HANG_TIMEOUT_MS);
