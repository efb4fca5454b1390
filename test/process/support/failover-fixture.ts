/** A fixture with three sidecars for testing singleton programs. It subjects the leader to each kind of failure. */
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { ProxyNetwork } from "../../../demo/network.ts";
import type { LocalGroup } from "../../support/local-group.ts";
import { createGroup } from "../../support/process-test.ts";
import { type WorkInterval, workIntervalsOf } from "../../support/singletons.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";
import { freePort } from "./free-port.ts";
import { checkJournalAtEnd } from "./work-journal.ts";

const NAMES = ["app-0", "app-1", "app-2"];

export interface FailoverFixture {
  readonly group: LocalGroup;
  /** The URLs of the lock APIs, which stay the same across restarts. */
  readonly urls: readonly string[];
  /** The file that the programs write to. It is checked for overlaps when the test ends. */
  readonly journal: string;
  /** Waits until a program is active with a higher token than at the previous call. */
  next(): Promise<WorkInterval>;
  /**
   * Crashes, pauses and partitions the leader's sidecar and then transfers leadership, waiting for the next program
   * after each step. Finally crashes all sidecars.
   */
  breakSidecars(): Promise<void>;
}

/** @param isActive whether all processes of the program have started */
export async function startFailoverFixture(
  isActive: (span: WorkInterval) => boolean = () => true,
): Promise<FailoverFixture> {
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  const journal = join(directory.path, "journal");
  checkJournalAtEnd(journal);
  const links = await ProxyNetwork.create(NAMES, directory.path);
  onTestFinished(() => links.close());
  const ports = new Map(await Promise.all(NAMES.map(async (name) => [name, await freePort()] as const)));
  const group = await createGroup({
    size: NAMES.length,
    env: (name) => ({ ...links.environment(name), TENURE_HTTP_PORT: String(ports.get(name)) }),
  });
  const start = async (name: string): Promise<void> => {
    links.setPeerPort(name, (await group.startMember(name)).ports.peers);
  };
  for (const name of NAMES) await start(name);
  await group.untilFormed();

  let last = 0;
  const next = async (): Promise<WorkInterval> => {
    const find = (): WorkInterval | null =>
      workIntervalsOf(journal).find((span) => span.token > last && isActive(span)) ?? null;
    const found = await group.until("an active program", find);
    last = found.token;
    return found;
  };
  const breakSidecars = async (): Promise<void> => {
    const crashed = await group.holder();
    await crashed.crash();
    await next();
    await start(crashed.name);
    await group.untilFormed();

    const paused = await group.holder();
    await paused.pause();
    await next();
    paused.resume();
    await group.untilFormed();

    const cut = await group.holder();
    links.isolate(cut.name);
    await next();
    links.heal(cut.name);
    await group.untilFormed();

    // In a handover, the next program may start as soon as the previous one has exited.
    const moved = await group.holder();
    expect((await moved.request("POST", "/transfer")).status).toBe(200);
    await next();
    await Promise.all(group.members.map((member) => member.crash()));
  };
  return { group, urls: NAMES.map((name) => `http://127.0.0.1:${ports.get(name)}`), journal, next, breakSidecars };
}
