/** Pods that run one example as PID 1 of a container, and the journal of their work. */
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { LocalGroup } from "../../support/local-group.ts";
import { type Action, claimsOf, violationsOf } from "../../support/oracle.ts";
import { Singleton, withoutLateActions } from "../../support/singletons.ts";
import { UNSHARE } from "../support/container.ts";
import { type Environment, urlOf } from "../support/tenure-run.ts";

const RESTART_DELAY_MS = 1_000;
/** How long a pod that resumes from a freeze may take to notice that it has been replaced. */
const LATE_MS = 2_000;

/** A line of the journal; see task.sh. */
export interface Entry extends Action {
  readonly task: string;
  readonly event: string;
}

/** The clock of the journal, which a shell can read without starting a process. */
export function uptimeMs(): number {
  return Number(readFileSync("/proc/uptime", "utf8").split(" ")[0]) * 1_000;
}

export class Pods {
  readonly group: LocalGroup;
  /** The task that each crash, freeze or stall struck, and the first task that began after it. */
  readonly outages: (readonly [Entry, Entry])[] = [];
  /** The pod of each container that has exited. */
  readonly exits: string[] = [];
  readonly #containers = new Map<string, Singleton>();
  readonly #outputs: (readonly [string, Singleton])[] = [];
  readonly #thaws: { readonly name: string; readonly atMs: number }[] = [];
  readonly #cleanups: (() => unknown)[] = [];
  #supervise: (name: string, url: string) => Promise<void> = () => Promise.resolve();
  #isClosed = false;

  constructor(group: LocalGroup) {
    this.group = group;
    this.write("journal");
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Creates a file in the containers' working directory, and returns its path. */
  write(file: string, text = ""): string {
    const path = join(this.group.directory, file);
    writeFileSync(path, text, { mode: 0o755 });
    return path;
  }

  /** Starts a container in each pod, and restarts it whenever it exits. */
  run(command: (name: string) => readonly string[], env: (name: string) => Environment = () => ({})): void {
    this.#supervise = async (name: string, url: string): Promise<void> => {
      while (!this.#isClosed) {
        const variables = Object.entries({ POD: name, ...env(name) }).map(([key, value]) => `${key}=${value}`);
        const within = [...UNSHARE, `--wd=${this.group.directory}`, "env", ...variables];
        const container = new Singleton([...within, ...command(name)], url);
        this.#containers.set(name, container);
        this.#outputs.push([name, container]);
        await container.exited;
        this.exits.push(name);
        await delay(RESTART_DELAY_MS);
      }
    };
    for (const member of this.group.members) void this.#supervise(member.name, urlOf(member));
  }

  /** Starts another pod, with the container of `run`. */
  async add(name: string): Promise<void> {
    void this.#supervise(name, urlOf(await this.group.startMember(name)));
  }

  container(name: string): Singleton {
    const container = this.#containers.get(name);
    if (container === undefined) throw new Error(`${name} has no container`);
    return container;
  }

  /** Sends a signal to PID 1 of the container. */
  signal(name: string, signal: NodeJS.Signals): void {
    for (const pid of childrenOf(this.container(name).pid)) process.kill(pid, signal);
  }

  /** Stops every process of the container until the returned function is called. */
  freeze(name: string): () => void {
    const stop = (pid: number): readonly number[] =>
      send(pid, "SIGSTOP") ? [...childrenOf(pid).flatMap(stop), pid] : [];
    const stopped = childrenOf(this.container(name).pid).flatMap(stop);
    return () => {
      this.#thaws.push({ name, atMs: uptimeMs() });
      for (const pid of stopped) send(pid, "SIGCONT");
    };
  }

  record({ atMs, name, token, task, event }: Entry): void {
    appendFileSync(join(this.group.directory, "journal"), `${atMs / 1_000} ${name} ${token} ${task} ${event}\n`);
  }

  /** All work so far. */
  journal(): readonly Entry[] {
    return readFileSync(join(this.group.directory, "journal"), "utf8").split("\n").slice(0, -1).map(parseEntry);
  }

  /** The work so far, without the late writes directly after a freeze, which only a fence can reject. */
  entries(): readonly Entry[] {
    let highest = 0;
    return this.journal().filter(({ name, token, atMs }) => {
      highest = Math.max(highest, token);
      const isThawing = this.#thaws.some(
        (thaw) => thaw.name === name && atMs >= thaw.atMs && atMs < thaw.atMs + LATE_MS,
      );
      return token === highest || !isThawing;
    });
  }

  /** Waits for a matching entry that is not older than `sinceMs`. */
  async next(what: string, matches: (entry: Entry) => boolean, sinceMs = uptimeMs()): Promise<Entry> {
    const find = async (): Promise<Entry | null> => {
      await delay(40);
      return this.entries().find((entry) => entry.atMs >= sinceMs && matches(entry)) ?? null;
    };
    return this.group.until(what, find);
  }

  /** Describes the overlapping and duplicate work that a stall of the machine does not explain. */
  violations(): readonly string[] {
    const entries = withoutLateActions(this.journal());
    const ownDuplicates = [...Map.groupBy(entries, ({ token }) => token).values()].flatMap(duplicatesOf);
    return [...violationsOf(claimsOf(entries)), ...ownDuplicates];
  }

  /**
   * Describes all overlapping and duplicate work. A stall can cause some, by delaying the stop of a former holder.
   *
   * @param mayRepeatLast Whether a holder can be stopped between completing its last task and acknowledging it.
   */
  conflicts(mayRepeatLast: boolean): readonly string[] {
    const entries = this.entries();
    const lastEntries = new Map(entries.map((entry) => [entry.token, entry]));
    const acknowledged = entries.filter((entry) => !(mayRepeatLast && lastEntries.get(entry.token) === entry));
    return [...violationsOf(claimsOf(entries)), ...duplicatesOf(acknowledged)];
  }

  logs(): string {
    return this.#outputs.map(([name, { output }]) => `--- container of ${name}\n${output.slice(-1_500)}`).join("\n");
  }

  onClose(cleanup: () => unknown): void {
    this.#cleanups.push(cleanup);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const container of this.#containers.values()) container.kill("SIGKILL");
    await Promise.all([...this.#containers.values()].map(({ exited }) => exited));
    for (const cleanup of this.#cleanups) await cleanup();
    await this.group.stop();
  }
}

export function completedIn(entries: readonly Entry[]): readonly string[] {
  return entries.flatMap(({ event, task }) => (event === "done" ? [task] : []));
}

export function duplicatesOf(entries: readonly Entry[]): readonly string[] {
  const duplicates = completedIn(entries).filter((task, index, all) => all.indexOf(task) < index);
  return duplicates.map((task) => `task ${task} was completed twice`);
}

function parseEntry(line: string): Entry {
  const [seconds, name = "", token, task = "", event = ""] = line.split(" ");
  return { atMs: Number(seconds) * 1_000, name, token: Number(token), task, event };
}

function childrenOf(pid: number | undefined): readonly number[] {
  try {
    return readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
      (readFileSync(`/proc/${pid}/task/${thread}/children`, "utf8").match(/\d+/gu) ?? []).map(Number),
    );
  } catch {
    return []; // The process has exited.
  }
}

/** Returns false if the process has exited. */
function send(pid: number, signal: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
