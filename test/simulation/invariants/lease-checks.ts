/**
 * Checks the guarantees of the default lock in true time.
 *
 * Two applications overlap exactly when one is granted the lock while another may still act, so every grant is checked.
 * A deadline stays valid until it passes on its own machine's clock, even if the sidecar has crashed or is paused,
 * unless the application has confirmed that it stopped.
 */
import type { FencingToken, HolderMs, MemberId, Term } from "../../../src/base/types.ts";
import { majoritySize } from "../../../src/core/lease/majority.ts";
import type { Effects, Input } from "../../../src/core/raft/effect.ts";
import { isMemberOf } from "../../../src/core/raft/entry.ts";
import type { CoreView, PeerView } from "../../../src/core/raft/view.ts";
import { type Append, isAppend } from "./appends.ts";
import type { Application } from "../workloads/application.ts";
import type { ObservedStep, CheckContext } from "./checks.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import { check, ROUNDING_MS } from "./violation.ts";

/** The promises that one incarnation has made. */
interface Promises {
  /**
   * For each term, the true time until which the incarnation's promise lasts on the fastest permitted clock. A promise
   * starts when the node accepts an append or opens a round of its own.
   */
  readonly promisedUntilMs: Map<Term, number>;
  readonly rounds: Map<Term, number>;
}

/** The lease state observed for one sidecar process. */
interface HolderState {
  revokedIn: Term | null;
  /** The token of its most recently ended tenure. */
  endedToken: FencingToken | null;
  /** The token in the last response to each application process. */
  readonly lastTokens: WeakMap<Application, FencingToken | null>;
  transferSince: { readonly term: Term; atMs: number; isOverdue: boolean } | null;
  electedAtMs: number;
  /** The longest duration that the node has requested in its latest leadership (L9). */
  longestLeaseMs: number;
}

export class LeaseChecks {
  readonly #context: CheckContext;
  #lastToken = 0;
  #lastHolder: NodeProcess | null = null;
  tenures = 0;
  readonly #promises = new Map<MemberId, Promises>();
  readonly #states = new WeakMap<NodeProcess, HolderState>();
  /** Runs from each sidecar's latest response, as if its client had then sent a long poll with `after`. */
  readonly #stopwatches = new WeakMap<NodeProcess, { readonly sentMs: number; readonly read: () => number }>();

  constructor(context: CheckContext) {
    this.#context = context;
  }

  /** Resets the state when the process joins a group, because terms restart in a new group. */
  onCoreStart(sidecar: NodeProcess): void {
    this.#states.delete(sidecar);
  }

  /** Checks a grant before the application acts on it. */
  onGrant(sidecar: NodeProcess, grantee: Application, token: FencingToken, end: HolderMs): void {
    const { machine, lastView } = sidecar;
    const self = machine.position;
    check(
      !machine.requests.isIneligible,
      "eligibility",
      () => `n${self} is granted ${token} although its application made it ineligible`,
    );
    // An offer makes only the core ineligible. If it fails, the first grant can precede the step that reverts this.
    const isEligible = token === this.#lastToken || lastView?.eligible !== false || sidecar.node.pod.rights.mayLead;
    this.onDeadline(sidecar, grantee, token, end);
    check(isEligible, "eligibility", () => `n${self} begins to hold ${token} while it is ineligible`);
    check(
      this.#stateOf(sidecar).endedToken !== token,
      "lapse",
      () => `n${self} holds ${token} again after that tenure ended`,
    );
  }

  /** Checks any deadline, including one that is issued during a drain (L10). */
  onDeadline(sidecar: NodeProcess, grantee: Application, token: FencingToken, end: HolderMs): void {
    const { machines } = this.#context;
    const { machine, lastView } = sidecar;
    const self = machine.position;
    for (const other of machines) {
      for (const application of other.applications) {
        const acts = application !== grantee && application.actsAt(other.holderNow());
        check(
          !acts,
          "exclusion",
          () => `n${self} holds ${token} while n${other.position} acts on ${application.token}`,
        );
      }
    }
    const held = lastView?.held ?? null;
    check(
      held?.tenure.token === token,
      "answer",
      () => `n${self} is granted ${token}, but its core holds ${held?.tenure.token}`,
    );
    if (lastView === null || held === null) return;
    this.#checkToken(sidecar, token);
    const nowHolder = machine.holderNow();
    check(
      end > nowHolder - ROUNDING_MS,
      "deadline",
      () => `n${self} is given a deadline that passed ${nowHolder - end} ms ago`,
    );
    const { revokedIn } = this.#stateOf(sidecar);
    check(revokedIn !== lastView.term, "revocation", () => `n${self} holds in t${lastView.term}, in which it resigned`);
    const { term } = held.tenure;
    check(term === lastView.term, "tenure", () => `n${self} holds in t${lastView.term} by a claim of t${term}`);
    this.#checkBacking(sidecar, lastView, end);
    this.#checkDurableBacking(sidecar, lastView, end);
    this.#checkContact(sidecar, lastView);
  }

  /** Once an application has been notified that its tenure ended, the tenure must not resume. */
  onResponse(sidecar: NodeProcess, application: Application, token: FencingToken | null): void {
    const state = this.#stateOf(sidecar);
    const before = state.lastTokens.get(application) ?? null;
    if (before !== null && before !== token) state.endedToken = before;
    state.lastTokens.set(application, token);
    this.#checkWait(sidecar);
  }

  /** A client adds `waitedMs` to its deadline, so the slowest permitted clock must have measured at least as much. */
  #checkWait(sidecar: NodeProcess): void {
    const { scheduler, clocksInBound, driftBound } = this.#context;
    const stopwatch = this.#stopwatches.get(sidecar);
    this.#stopwatches.set(sidecar, { sentMs: scheduler.nowMs, read: sidecar.application.startStopwatch() });
    if (stopwatch === undefined || !clocksInBound) return;
    const excessMs = stopwatch.read() - (scheduler.nowMs - stopwatch.sentMs) * (1 - driftBound);
    check(
      excessMs <= ROUNDING_MS,
      "deadline",
      () => `n${sidecar.machine.position} overstates a wait by ${excessMs} ms`,
    );
  }

  /** A tenure that any view has shown as ended must not resume, even if no application saw that view (L6). */
  onView(sidecar: NodeProcess, before: CoreView | null, view: CoreView): void {
    const token = before?.held?.tenure.token;
    if (token !== undefined && view.held?.tenure.token !== token) this.#stateOf(sidecar).endedToken = token;
  }

  onStep(sidecar: NodeProcess, { input, effects, before, view, now }: ObservedStep): void {
    const { nowMs } = this.#context.scheduler;
    const { position } = sidecar.machine;
    const state = this.#stateOf(sidecar);
    if (view.role === "leader" && (before?.role !== "leader" || before.term !== view.term)) {
      state.electedAtMs = nowMs;
      // Leadership may be handed back within the same term.
      state.revokedIn = null;
      state.longestLeaseMs = 0;
    }
    if (view.role === "leader") state.longestLeaseMs = Math.max(state.longestLeaseMs, view.leaderLeaseMs);
    if (input.kind === "resign" && before?.role === "leader" && before.term === view.term) {
      state.revokedIn = view.term;
      check(view.held === null, "revocation", () => `n${position} holds right after it resigned`);
    }
    if (effects.events.some(({ kind }) => kind === "holding")) {
      check(view.eligible, "eligibility", () => `n${position} acquires the lock while it is ineligible`);
    }
    this.onView(sidecar, before, view);
    this.#checkTransfer(sidecar, view, now.monotonicMs, input.kind === "tick");
    for (const { message } of effects.send) {
      if (!isAppend(message) || message.holding === null) continue;
      check(
        view.held?.tenure.claim === message.holding,
        "announcement",
        () => `n${position} announces claim ${message.holding}, which it does not hold`,
      );
    }
    this.#notePromises(sidecar, input, effects);
    if (input.kind === "tick" && view.role === "leader") this.#checkQuorum(sidecar, view);
  }

  /** Tokens rise in true time, even across groups, and each token has one holder. */
  #checkToken(sidecar: NodeProcess, token: FencingToken): void {
    const { position } = sidecar.machine;
    check(token >= this.#lastToken, "token", () => `n${position} holds ${token} after ${this.#lastToken} was held`);
    if (token > this.#lastToken) {
      this.tenures += 1;
      this.#lastHolder = sidecar;
    }
    check(this.#lastHolder === sidecar, "token", () => `n${position} holds ${token}, which another process has held`);
    this.#lastToken = token;
  }

  /**
   * The promises of a majority must outlast the deadline, even if the holder's clock is as slow and the voters' clocks
   * are as fast as the drift bound allows (L1 and L2). Every successor's wait depends on this.
   */
  #checkBacking({ machine }: NodeProcess, { term, configuration }: CoreView, end: number): void {
    const { scheduler, clocksInBound, driftBound } = this.#context;
    const { voters, learners } = configuration;
    // A single node sends no messages, so its rounds are not observable and cannot affect another node. The calculation
    // is also meaningless if clocks exceed the drift bound.
    if (voters.length + learners.length === 1 || !clocksInBound) return;
    const leftMs = end - machine.holderNow();
    const lastMs = scheduler.nowMs + leftMs / (1 - driftBound);
    let backing = 0;
    for (const { id } of voters) {
      const promisedUntilMs = this.#promises.get(id)?.promisedUntilMs.get(term);
      if (promisedUntilMs !== undefined && promisedUntilMs >= lastMs - ROUNDING_MS) backing += 1;
    }
    check(
      backing >= majoritySize(voters.length),
      "backing",
      () =>
        `n${machine.position} may act until ${lastMs}; ` +
        `only ${backing} of ${voters.length} voters have promised until then`,
    );
  }

  /** If all voters restarted now, the promises that a majority would assume must still outlast the deadline (L4). */
  #checkDurableBacking(
    { machine, isOffDisk }: NodeProcess,
    { configuration: { voters } }: CoreView,
    end: number,
  ): void {
    const { members, clocksInBound, driftBound } = this.#context;
    if (!clocksInBound) return;
    const neededMs = ((end - machine.holderNow()) * (1 + driftBound)) / (1 - driftBound) - ROUNDING_MS;
    // A pod that restarts with a notice waits for the lease in it. Without one, it waits for the Lease.
    const noticedMs = isOffDisk ? (machine.disk.release?.inheritance.longestLeaseMs ?? Infinity) : null;
    const backing = voters.filter(
      ({ id }) => (noticedMs ?? members.of(id)?.disk.hardState.largestPromiseMs ?? 0) >= neededMs,
    );
    check(
      backing.length >= majoritySize(voters.length),
      "durability",
      () => `n${machine.position} relies on promises of ${neededMs} ms, which ${backing.length} disks record`,
    );
  }

  /**
   * A node holds the lock for at most one lease duration after it last had two-way connectivity to a majority (L8), or
   * after it took over from a leader that did (L7).
   */
  #checkContact(sidecar: NodeProcess, view: CoreView): void {
    const { machine } = sidecar;
    const lostMs =
      this.#context.scheduler.nowMs - Math.max(this.#contactMs(sidecar, view), this.#stateOf(sidecar).electedAtMs);
    const { longestLeaseMs } = this.#stateOf(sidecar);
    check(
      lostMs <= longestLeaseMs + ROUNDING_MS,
      "minority",
      () => `n${machine.position} holds ${lostMs} ms after it lost the majority; D is ${longestLeaseMs} ms`,
    );
  }

  /** On a tick, a leader that has had no contact with a majority for one lease duration must step down (L8). */
  #checkQuorum(sidecar: NodeProcess, view: CoreView): void {
    const { scheduler, driftBound } = this.#context;
    const { machine } = sidecar;
    const sinceMs = Math.max(this.#contactMs(sidecar, view), this.#stateOf(sidecar).electedAtMs);
    const allowedMs = this.#stateOf(sidecar).longestLeaseMs / (1 - driftBound);
    check(
      scheduler.nowMs - sinceMs <= allowedMs + ROUNDING_MS,
      "quorum",
      () => `n${machine.position} leads t${view.term} ${scheduler.nowMs - sinceMs} ms after it lost the majority`,
    );
  }

  /**
   * A leader that has revoked its lease steps down within the wait for a successor plus one round (L7), unless it has
   * to release a group whose members are all leaving (G7).
   */
  #checkTransfer(sidecar: NodeProcess, view: CoreView, nowMs: number, ticked: boolean): void {
    const { role, revoked, term, leaving, peers, configuration } = view;
    const { position, settings } = sidecar.machine;
    const state = this.#stateOf(sidecar);
    // A member remains a peer until its removal is committed.
    const isStaying = (peer: PeerView): boolean => !peer.leaving && isMemberOf(configuration, peer.member.id);
    if (role !== "leader" || !revoked || (leaving && !peers.some(isStaying))) {
      state.transferSince = null;
      return;
    }
    const since = state.transferSince;
    if (since === null || since.term !== term) {
      state.transferSince = { term, atMs: nowMs, isOverdue: false };
      return;
    }
    // It may also wait for its log to commit. slow-disks.test.ts checks that a hung disk ends that wait.
    if (view.commitIndex < view.lastIndex) return;
    const { heartbeatIntervalMs } = settings.timing;
    if (!ticked || nowMs - since.atMs < state.longestLeaseMs + 2 * heartbeatIntervalMs + ROUNDING_MS) return;
    // Two consecutive timers may be late: the one that ends the wait for a voter and the one that ends the handover.
    check(!since.isOverdue, "transfer", () => `n${position} still leads t${term}, which it resigned long ago`);
    state.transferSince = { term, atMs: nowMs - state.longestLeaseMs, isOverdue: true };
  }

  /** The last true time at which the node had two-way connectivity to a running majority. */
  #contactMs({ machine }: NodeProcess, { configuration }: CoreView): number {
    const { scheduler, network, members } = this.#context;
    const { voters } = configuration;
    const contacts: number[] = [];
    let connected = 0;
    for (const { id } of voters) {
      const other = members.of(id);
      if (other === null) continue;
      const position = other.machine.position;
      const outboundMs = network.openUntilMs(machine.position, position);
      const inboundMs = network.openUntilMs(position, machine.position);
      const contactMs =
        other.machine === machine
          ? scheduler.nowMs
          : Math.min(outboundMs, inboundMs, other.diedAtMs ?? other.machine.unresponsiveSinceMs ?? scheduler.nowMs);
      if (contactMs === scheduler.nowMs) connected += 1;
      contacts.push(contactMs);
    }
    const majority = majoritySize(voters.length);
    if (connected >= majority) return scheduler.nowMs;
    return contacts.toSorted((a, b) => b - a)[majority - 1] ?? 0;
  }

  /** Records the externally visible promises: accepted appends (L2) and new rounds (L3). */
  #notePromises({ node }: NodeProcess, input: Input, effects: Effects): void {
    const self = node.self?.id;
    if (self === undefined || effects.send.length === 0) return;
    let promises = this.#promises.get(self);
    if (promises === undefined)
      this.#promises.set(self, (promises = { promisedUntilMs: new Map(), rounds: new Map() }));
    const received = input.kind === "message" && isAppend(input.message) ? input.message : null;
    for (const { message } of effects.send) {
      if (message.kind === "appendReply" && message.accepted && received !== null)
        this.#notePromise(promises, received);
      if (isAppend(message) && opensRound(promises, message)) this.#notePromise(promises, message);
    }
  }

  #notePromise({ promisedUntilMs }: Promises, { term, leaseDurationMs }: Append): void {
    const { scheduler, driftBound } = this.#context;
    const untilMs = scheduler.nowMs + leaseDurationMs / (1 + driftBound);
    promisedUntilMs.set(term, Math.max(promisedUntilMs.get(term) ?? 0, untilMs));
  }

  #stateOf(sidecar: NodeProcess): HolderState {
    let state = this.#states.get(sidecar);
    if (state === undefined) {
      const leadership = { revokedIn: null, transferSince: null, electedAtMs: 0, longestLeaseMs: 0 };
      state = { ...leadership, endedToken: null, lastTokens: new WeakMap() };
      this.#states.set(sidecar, state);
    }
    return state;
  }
}

function opensRound({ rounds }: Promises, { term, round }: Append): boolean {
  if (round <= (rounds.get(term) ?? 0)) return false;
  rounds.set(term, round);
  return true;
}
