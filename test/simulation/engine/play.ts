/** The phases of one seed. */
import { withSimulatedTimers } from "./api-timers.ts";
import { pollForRenewal } from "../workloads/renewal-poll.ts";
import { type LivenessResult, checkLiveness, checkRecovery } from "../invariants/liveness.ts";
import { injectResidualFaults } from "../faults/residual-faults.ts";
import { checkFailedLeaders } from "../episodes/failed-leaders.ts";
import { FaultInjector } from "../faults/faults.ts";
import { FollowedSchedule, hasSchedule } from "../workloads/followed-schedule.ts";
import { JobSchedule } from "../workloads/job-schedule.ts";
import { checkKubeletStop } from "../episodes/kubelet-stop.ts";
import { LockClients } from "../workloads/lock-clients.ts";
import { checkLockLiveness } from "../invariants/lock-liveness.ts";
import { applyMemberBound, checkMemberBound } from "../episodes/member-bound.ts";
import { awaitOperatorCommands, scheduleOperatorCommands } from "../faults/operator-commands.ts";
import { awaitTokenRaises, scheduleTokenRaises } from "../faults/token-raises.ts";
import { checkProgramReports, scheduleProgramReports } from "../workloads/programs.ts";
import { checkQuorumLoss } from "../episodes/quorum-loss.ts";
import { checkRoles, scheduleRoleChanges } from "../episodes/roles.ts";
import { checkSlowEpisodes } from "../episodes/slow-episodes.ts";
import { checkSpread } from "../episodes/spread.ts";
import { checkTakeovers, schedulePriorityChanges } from "../episodes/takeovers.ts";
import { isChecked, Violation } from "../invariants/violation.ts";
import { storedRecord } from "./ports/stored-record.ts";
import type { World } from "./world.ts";

/** Runs the fault phase and the liveness phase with the seed's lock clients. Throws the first `Violation`. */
export function play(world: World): LivenessResult {
  const { env, swarm } = world;
  const clients = new LockClients(env);
  const jobs = swarm.maxJobs > 0 ? new JobSchedule(world) : null;
  const schedule = hasSchedule(swarm) ? new FollowedSchedule(world) : null;
  const faults = new FaultInjector(env);
  world.faults = faults;
  env.pollForRenewal = pollForRenewal;
  env.groupLease.stored = storedRecord;
  try {
    return withSimulatedTimers(env, () => {
      clients.start();
      scheduleRoleChanges(env);
      applyMemberBound(env);
      world.begin();
      jobs?.start();
      schedule?.start();
      scheduleOperatorCommands(env);
      scheduleTokenRaises(env);
      scheduleProgramReports(env);
      schedulePriorityChanges(env);
      world.runUntil(swarm.faultPhaseMs);
      // Sessions that start from now on are well behaved.
      clients.finishSessions();
      const liveness = runLivenessPhase(world, faults, clients, jobs);
      checkLockLiveness(world, clients, liveness.stableSinceMs, () => {
        schedule?.checkLiveness();
        jobs?.checkLiveness();
      });
      schedule?.checkUndoneRollout();
      return liveness;
    });
  } catch (error) {
    // The mutation harness relies on these two errors to recognize a mutant that is not a valid program.
    const isInvalidProgram = error instanceof ReferenceError || error instanceof SyntaxError;
    if (error instanceof Violation || isInvalidProgram || !isChecked("assertion")) throw error;
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error);
    throw new Violation("assertion", `uncaught ${detail}`, { cause: error });
  }
}

/** Undoes all faults, and checks that the group recovers. */
function runLivenessPhase(
  world: World,
  faults: FaultInjector,
  clients: LockClients,
  jobs: JobSchedule | null,
): LivenessResult {
  const { scheduler, env, checks, network, swarm } = world;
  env.isFaultPhase = false;
  network.settings = swarm.healthyLink;
  env.directory.faulty = false;
  scheduler.after(0, () => faults.end());
  world.runUntil(scheduler.nowMs);
  while (faults.isReinstalling) world.runUntil(scheduler.nowMs + swarm.unitMs);
  awaitTokenRaises(world);
  checkMemberBound(world);
  checkRecovery(world, env);
  awaitOperatorCommands(world);
  checkProgramReports(world);
  checkRoles(world);
  checkSpread(world);
  checkFailedLeaders(world);
  checkTakeovers(world);
  checkSlowEpisodes(world);
  // A client whose deadline passed during a stall may have abandoned locks that its sidecar still renews.
  if (swarm.slowEpisodes > 0) clients.finishSessions();
  checkQuorumLoss(world);
  checkKubeletStop(world, jobs);
  scheduler.after(0, () => injectResidualFaults(env));
  world.runUntil(scheduler.nowMs);
  const result = checkLiveness(world);
  checks.history.verify();
  return result;
}
