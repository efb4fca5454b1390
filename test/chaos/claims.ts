/**
 * Collects the intervals during which applications considered themselves the holder: one claim per token and holder.
 *
 * A claim ends before its deadline only if the application reports that it has stopped. The claim of a killed
 * application continues, because the sidecar still reserves the lock for it. The next application in the same pod can
 * end that claim.
 */
import type { Keep } from "./record.ts";
import type { Claim } from "../support/oracle.ts";
import type { Report } from "./application-protocol.ts";

interface Held extends Claim {
  readonly stoppedMs: number;
}

export class Claims {
  readonly #held = new Map<string, Held>();
  readonly #keeps: Keep[] = [];

  record(name: string, report: Report): void {
    if (report.report === "claim") this.#extend(name, report.token, report.fromMs, report.untilMs);
    if (report.report !== "stop") return;
    const { token, atMs, keptUntilMs = atMs } = report;
    if (token === null) {
      for (const [key, held] of this.#held) {
        if (held.name === name) this.#held.set(key, { ...held, untilMs: Math.min(held.untilMs, atMs) });
      }
      return;
    }
    const key = `${token} ${name}`;
    const held = this.#held.get(key);
    if (held === undefined) return;
    this.#held.set(key, { ...held, stoppedMs: Math.min(held.stoppedMs, atMs) });
    // If the release is lost, the lock expires instead, so only the time up to the deadline is guaranteed.
    if (keptUntilMs > atMs) this.#keeps.push({ name, token, untilMs: Math.min(keptUntilMs, held.untilMs) });
  }

  get keeps(): readonly Keep[] {
    return this.#keeps;
  }

  get all(): readonly Claim[] {
    return [...this.#held.values()].map(({ name, token, fromMs, untilMs, stoppedMs }) => ({
      name,
      token,
      fromMs,
      untilMs: Math.min(untilMs, stoppedMs),
    }));
  }

  #extend(name: string, token: number, fromMs: number, untilMs: number): void {
    const key = `${token} ${name}`;
    const known = this.#held.get(key);
    this.#held.set(key, {
      name,
      token,
      fromMs: Math.min(known?.fromMs ?? fromMs, fromMs),
      untilMs: Math.max(known?.untilMs ?? untilMs, untilMs),
      stoppedMs: known?.stoppedMs ?? Number.POSITIVE_INFINITY,
    });
  }
}
