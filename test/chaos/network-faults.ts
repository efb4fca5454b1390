/** Network faults: partitions, packet loss, flapping links, resets and delays. Packet counters prove their effect. */
import { setTimeout as delay } from "node:timers/promises";
import type { Host, Network } from "./network.ts";
import type { Pod } from "./pod.ts";
import type { Executors, Injection, FaultContext } from "./executor.ts";

const FLAP_MS = 120;
const LOSS_PERCENT = 30;
/** Long enough for a heartbeat in each direction. */
const RESET_MS = 150;

function networkOf({ testbed }: FaultContext): Network {
  if (testbed.network === null) throw new Error("network namespaces are unavailable");
  return testbed.network;
}

const hostOf = (pod: Pod): Host => pod.options.host;

/** Picks another pod, using the fault's random value. */
function partner({ testbed, pod, fault }: FaultContext): Pod {
  const others = testbed.othersThan(pod);
  const other = others[Math.floor(fault.detail * others.length)];
  if (other === undefined) throw new Error("there is no other pod");
  return other;
}

async function cutBy(context: FaultContext, matches: readonly string[], impaired: readonly Pod[]): Promise<Injection> {
  const rules = await networkOf(context).cut(matches);
  const heal = async (): Promise<string | null> => {
    const packets = await rules.heal();
    return packets === 0 ? null : `${packets} packets matched the rules`;
  };
  return { impaired, heal };
}

function cut(context: FaultContext): Promise<Injection> {
  const network = networkOf(context);
  const host = hostOf(context.pod);
  return cutBy(context, [network.from(host), network.to(host)], [context.pod]);
}

/** ARP packets pass, because a host whose address cannot be resolved would be unreachable in both directions. */
function oneWay(context: FaultContext): Promise<Injection> {
  const network = networkOf(context);
  const host = hostOf(context.pod);
  const direction = context.fault.detail < 0.5 ? network.from(host) : network.to(host);
  return cutBy(context, [`${direction} ether type ip`], [context.pod]);
}

async function partial(context: FaultContext): Promise<Injection> {
  const network = networkOf(context);
  const other = partner(context);
  const [a, b] = [hostOf(context.pod), hostOf(other)];
  const matches = [`${network.from(a)} ${network.to(b)}`, `${network.from(b)} ${network.to(a)}`];
  const injection = await cutBy(context, matches, [other]);
  return { ...injection, targets: [context.pod, other] };
}

async function splitAll(context: FaultContext): Promise<Injection> {
  const network = networkOf(context);
  const injection = await cutBy(
    context,
    context.testbed.pods.map((pod) => network.from(hostOf(pod))),
    context.testbed.pods,
  );
  return { ...injection, targets: context.testbed.pods };
}

function loss(context: FaultContext): Promise<Injection> {
  const network = networkOf(context);
  const host = hostOf(context.pod);
  const sampling = `numgen random mod 100 < ${LOSS_PERCENT}`;
  return cutBy(context, [`${network.from(host)} ${sampling}`, `${network.to(host)} ${sampling}`], [context.pod]);
}

async function flap(context: FaultContext): Promise<Injection> {
  const network = networkOf(context);
  const host = hostOf(context.pod);
  const healed = new AbortController();
  let downCount = 0;
  const flapping = (async (): Promise<void> => {
    for (let up = false; !healed.signal.aborted; up = !up) {
      await network.setLink(host, up);
      if (!up && !(await network.isLinkUp(host))) downCount += 1;
      await delay(FLAP_MS, undefined, { signal: healed.signal }).catch(() => undefined);
    }
  })();
  const heal = async (): Promise<string | null> => {
    healed.abort();
    await flapping;
    await network.setLink(host, true);
    return downCount === 0 ? null : `the link went down ${downCount} times`;
  };
  return Promise.resolve({ impaired: [context.pod], heal });
}

async function reset(context: FaultContext): Promise<Injection> {
  const cutter = await networkOf(context).reset(hostOf(context.pod));
  const heal = async (): Promise<string | null> => {
    const packets = await cutter.heal();
    return packets === 0 ? null : `${packets} packets were rejected with a reset`;
  };
  return { impaired: [context.pod], heal };
}

async function delayAll(context: FaultContext): Promise<Injection> {
  const { testbed, pod, fault } = context;
  const agents = testbed.pods.map(({ agent }) => agent);
  // In half of the cases the delays cover the whole range, which reorders messages across connections. Otherwise they
  // are all similar.
  const maxMs = 2 * testbed.options.leaseMs * Math.max(0.05, fault.detail);
  const minMs = fault.detail * 1_000 - Math.floor(fault.detail * 1_000) < 0.5 ? 0 : maxMs * 0.8;
  const countAll = async (): Promise<number> => {
    const counts = await Promise.all(agents.map((agent) => agent.counts()));
    return counts.reduce((sum, { delayedChunks }) => sum + delayedChunks, 0);
  };
  const before = await countAll();
  const set = async (command: { readonly minMs: number; readonly maxMs: number }): Promise<void> => {
    const affected = testbed.everythingIsProxied ? [pod.agent] : agents;
    await Promise.all(affected.map((agent) => agent.command({ do: "delay", ...command })));
  };
  await set({ minMs, maxMs });
  await testbed.proxy(pod, true);
  if (!testbed.everythingIsProxied) await testbed.breakConnections(pod, RESET_MS);
  const heal = async (): Promise<string | null> => {
    const chunks = (await countAll()) - before;
    await testbed.proxy(pod, false);
    await set({ minMs: 0, maxMs: 0 });
    if (!testbed.everythingIsProxied) await Promise.all(agents.map((agent) => agent.command({ do: "drop" })));
    return chunks === 0 ? null : `${chunks} chunks delayed by up to ${Math.round(maxMs)} ms`;
  };
  return { impaired: [pod], heal };
}

export const NETWORK_FAULTS: Executors = {
  cut,
  "one-way": oneWay,
  partial,
  "split-all": splitAll,
  loss,
  flap,
  reset,
  delay: delayAll,
};
