/**
 * Process faults: kills, pauses and CPU starvation. Healing resumes the process, or restarts it with the same data
 * directory.
 */
import type { Pod } from "./pod.ts";
import type { Executors, Injection, FaultContext } from "./executor.ts";
import { Throttle } from "./throttle.ts";

async function killed(pods: readonly Pod[]): Promise<string | null> {
  for (const pod of pods) pod.expectsExit = true;
  const exits = await Promise.all(
    pods.map(async ({ sidecar }) => {
      await sidecar?.crash();
      return sidecar === null ? null : (await sidecar.exited).signal;
    }),
  );
  const gone = exits.filter((signal) => signal === "SIGKILL").length;
  return gone === 0 ? null : `${gone} killed by SIGKILL`;
}

async function startAll({ testbed }: FaultContext, pods: readonly Pod[]): Promise<void> {
  await Promise.all(pods.filter(({ sidecar }) => sidecar === null).map((pod) => testbed.startPod(pod)));
}

async function kill(context: FaultContext): Promise<Injection> {
  const { pod } = context;
  const proof = await killed([pod]);
  const heal = async (): Promise<string | null> => {
    await startAll(context, [pod]);
    return proof;
  };
  return { impaired: [pod], heal };
}

async function killPod(context: FaultContext): Promise<Injection> {
  const { pod } = context;
  const [proof] = await Promise.all([killed([pod]), pod.application?.crash()]);
  const heal = async (): Promise<string | null> => {
    await startAll(context, [pod]);
    pod.startApplication();
    return proof;
  };
  return { impaired: [pod], heal };
}

async function killAll(context: FaultContext): Promise<Injection> {
  const { all } = context;
  const proof = await killed(all);
  const heal = async (): Promise<string | null> => {
    await startAll(context, all);
    return proof;
  };
  return { targets: all, impaired: all, heal };
}

async function killApplication({ pod }: FaultContext): Promise<Injection> {
  const { application } = pod;
  if (application === null) throw new Error("the application is not running");
  await application.crash();
  const signal = await application.ended;
  const heal = (): Promise<string | null> => {
    pod.startApplication();
    return Promise.resolve(signal === null ? null : `killed by ${signal}`);
  };
  return { blind: true, heal };
}

async function pause({ pod }: FaultContext): Promise<Injection> {
  const sidecar = pod.running;
  await sidecar.pause();
  const heal = (): Promise<string | null> => {
    sidecar.resume();
    return Promise.resolve("state T");
  };
  return { impaired: [pod], heal };
}

async function pauseApplication({ pod }: FaultContext): Promise<Injection> {
  const { application } = pod;
  if (application === null) throw new Error("the application is not running");
  application.kill("SIGSTOP");
  const heal = (): Promise<string | null> => {
    application.kill("SIGCONT");
    return Promise.resolve("SIGSTOP sent");
  };
  return Promise.resolve({ blind: true, heal });
}

async function pausePod(context: FaultContext): Promise<Injection> {
  const [sidecar, application] = await Promise.all([pause(context), pauseApplication(context)]);
  const heal = async (): Promise<string | null> => {
    // Resume the application first, so that it has the chance to act on a stale response.
    await application.heal();
    return sidecar.heal();
  };
  return { impaired: [context.pod], heal };
}

/** The fault has had an effect if the sidecar was throttled at least once. An idle sidecar may not be. */
function starve({ testbed, pod, fault }: FaultContext): Promise<Injection> {
  const { pid } = pod.running.child;
  const throttle = new Throttle(`${testbed.runName}-${pod.name}`, MIN_SHARE + SHARE_SPREAD * fault.detail);
  const before = throttle.throttledPeriods;
  throttle.starve(pid ?? 0);
  const heal = (): Promise<string | null> => {
    const throttledPeriods = throttle.throttledPeriods - before;
    throttle.release(pid ?? 0);
    throttle.remove();
    return Promise.resolve(throttledPeriods === 0 ? null : `throttled ${throttledPeriods} times`);
  };
  return Promise.resolve({ impaired: [pod], heal });
}

async function resign({ testbed }: FaultContext): Promise<Injection> {
  const { holder } = testbed;
  if (holder === null) throw new Error("there is no holder");
  const status = await holder.resign();
  return {
    targets: [holder],
    heal: () => Promise.resolve(status === 200 ? "status 200" : null),
  };
}

/** Fractions of one core. A sidecar that only serves 80 requests per second uses about 0.04. */
const MIN_SHARE = 0.01;
const SHARE_SPREAD = 0.015;

export const PROCESS_FAULTS: Executors = {
  kill,
  "kill-pod": killPod,
  "kill-all": killAll,
  "kill-application": killApplication,
  pause,
  "pause-application": pauseApplication,
  "pause-pod": pausePod,
  starve,
  resign,
};
