/**
 * The resources of one run: a unique name, a directory, an optional network, and a cleanup process that removes them
 * all when this process exits.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Network } from "./network.ts";

export class Sandbox {
  readonly runName: string;
  /** Deleted at the end of the run, so artifacts must be copied out first. */
  readonly directory: string;
  readonly #cleaner: ChildProcess;

  constructor() {
    this.runName = `tc${process.pid.toString(36)}${Math.floor(Math.random() * 1_296).toString(36)}`;
    this.directory = mkdtempSync(join(tmpdir(), `tenure-chaos-${this.runName}-`));
    const script = join(import.meta.dirname, "cleanup.ts");
    // Detached, because the cleanup must outlive this process even if it is killed.
    this.#cleaner = spawn(process.execPath, [script, this.runName, this.directory], {
      stdio: ["pipe", "ignore", "inherit"],
      detached: true,
    });
  }

  /** Environment variables that tag every process of the run, so that cleanup.ts can find it. */
  get mark(): Readonly<Record<string, string>> {
    return { CHAOS_RUN: this.runName };
  }

  /** Runs the cleanup and waits for it to finish. */
  async clear(): Promise<void> {
    const gone = new Promise((resolve) => void this.#cleaner.once("exit", resolve));
    this.#cleaner.stdin?.end();
    await gone;
  }
}

export interface NetworkSandbox {
  readonly network: Network;
  readonly directory: string;
  readonly mark: Readonly<Record<string, string>>;
  close(): Promise<void>;
}

/** Creates a sandbox with one network host per name. */
export async function openNetworkSandbox(names: readonly string[]): Promise<NetworkSandbox> {
  const sandbox = new Sandbox();
  try {
    const network = await Network.create(sandbox.runName, names);
    return { network, directory: sandbox.directory, mark: sandbox.mark, close: () => sandbox.clear() };
  } catch (error) {
    await sandbox.clear();
    throw error;
  }
}
