/**
 * Everything that must be true of the group at every step. Checks see all machines and true time, and change nothing.
 * Liveness is checked in liveness.ts.
 */
import type { Application } from "../application.ts";
import type { FencingToken, HolderMs } from "../../../src/base/types.ts";
import type { GroupRecord } from "../../../src/ports/group-lease.ts";
import type { Snapshot } from "../../../src/ports/storage.ts";
import type { PeerMessage } from "../../../src/ports/transport.ts";
import type { Effects, Input } from "../../../src/raft/effect.ts";
import type { Member } from "../../../src/raft/entry.ts";
import { type Append, isAppend } from "../appends.ts";
import type { CoreView } from "../../../src/raft/view.ts";
import type { Agenda } from "../scheduler.ts";
import { BoundChecks } from "./bound-checks.ts";
import { CalmnessChecks } from "./calmness-checks.ts";
import type { Reading } from "../ports/clock-port.ts";
import { DiskChecks } from "./disk-checks.ts";
import { GroupChecks } from "./group-checks.ts";
import { LeaseChecks } from "./lease-checks.ts";
import type { Life } from "../node-process.ts";
import { LockHistory } from "./lock-history.ts";
import { LogChecks } from "./log-checks.ts";
import type { Machine } from "../machine.ts";
import { MemberChecks } from "./member-checks.ts";
import type { Members } from "../members.ts";
import { NamedLockChecks } from "./named-lock-checks.ts";
import type { Network } from "../network.ts";
import { PromiseChecks } from "./promise-checks.ts";
import type { Swarm, Tally } from "../swarm.ts";
import type { Transcript } from "../transcript.ts";
import { VoteChecks } from "./vote-checks.ts";

/** One step of one node, after it. */
export interface Observed {
  readonly input: Input;
  readonly effects: Effects;
  /** The view before the step, as somebody last took it. */
  readonly before: CoreView | null;
  readonly view: CoreView;
  readonly now: Reading;
}

export interface Scene {
  readonly agenda: Agenda;
  readonly network: Network;
  readonly members: Members;
  readonly swarm: Swarm;
  readonly tally: Tally;
  readonly transcript: Transcript;
  /** Filled once all machines stand. */
  readonly machines: readonly Machine[];
  readonly honestDrift: number;
  /** Whether all clocks keep that bound. */
  readonly honest: boolean;
}

export class Checks {
  readonly lease: LeaseChecks;
  readonly log: LogChecks;
  readonly votes = new VoteChecks();
  readonly history: LockHistory;
  readonly promises = new PromiseChecks();
  readonly namedLocks: NamedLockChecks;
  readonly groups: GroupChecks;
  readonly #calmness = new CalmnessChecks();
  readonly #disks = new DiskChecks();
  readonly #members: MemberChecks;
  readonly #bounds = new BoundChecks();
  /** The append that each reply which is about to leave answers. */
  readonly #dueTo = new WeakMap<PeerMessage, Append>();

  constructor(scene: Scene) {
    this.lease = new LeaseChecks(scene);
    this.log = new LogChecks(scene);
    this.history = new LockHistory(scene);
    this.namedLocks = new NamedLockChecks(scene);
    this.groups = new GroupChecks(scene);
    this.#members = new MemberChecks(scene, this.log);
  }

  starts(life: Life): void {
    this.lease.starts(life);
    this.promises.starts(life);
    this.#calmness.starts(life);
  }

  stepped(life: Life, observed: Observed): void {
    const { input, effects } = observed;
    if (input.kind === "message" && isAppend(input.message)) {
      for (const { message } of effects.send) this.#dueTo.set(message, input.message);
    }
    this.votes.stepped(life, observed);
    this.log.stepped(life, observed);
    this.promises.stepped(life, observed);
    this.#members.stepped(life, observed);
    this.#calmness.stepped(life, observed);
    this.lease.stepped(life, observed);
    this.#bounds.stepped(life, observed);
  }

  looked(life: Life, before: CoreView | null, view: CoreView): void {
    this.lease.looked(life, before, view);
  }

  /** @param token null: not the leader */
  answered(life: Life, application: Application, token: FencingToken | null): void {
    this.lease.answered(life, application, token);
  }

  granted(life: Life, application: Application, token: FencingToken, end: HolderMs): void {
    this.lease.granted(life, application, token, end);
    this.history.told(life.machine, application, token);
    application.told(end, token);
  }

  groupLease(record: GroupRecord | null): void {
    this.groups.looked(record);
  }

  persisted(life: Life): void {
    this.votes.persisted(life);
    this.log.persisted(life);
  }

  savedSnapshot(life: Life, snapshot: Snapshot): void {
    this.log.savedSnapshot(life, snapshot);
  }

  sends(life: Life, to: Member, message: PeerMessage): void {
    this.#disks.sends(life, message);
    switch (message.kind) {
      case "joinRequest":
      case "joinElsewhere":
      case "joinAccepted":
      case "removed":
      case "lockAsk":
      case "lockTell":
      case "lockTable":
        return;
      default:
        this.votes.sends(life, to, message);
        this.log.sends(life, message, this.#dueTo.get(message) ?? null);
    }
  }
}
