/** The messages between a witness and the test-bed. Times are ms on the machine's true CLOCK_MONOTONIC. */
import type { Outcome } from "./workload-plan.ts";

export type Order =
  /** Where the sidecar answers; null: it is not there. */
  | { readonly order: "ask"; readonly port: number | null }
  /** Stop, then say so to the sidecar. */
  | { readonly order: "resign" }
  /** Acknowledges one stop report. */
  | { readonly order: "stop-recorded" };

/** Both fields are absent in reports about the default lock. */
interface Subject {
  /** A named lock or a partition. */
  readonly lock?: string;
  /** The contender within the pod. */
  readonly client?: string;
}

export type Report =
  /** "I may act from … to …", grown with each renewal; `untilMs` as an application on this pod's clock believes. */
  | (Subject & { readonly report: "claim"; readonly token: number; readonly fromMs: number; readonly untilMs: number })
  /**
   * The application has stopped for good with this token, before its deadline. Null: with whatever token it had before
   * it was killed; the one that says so has just been started in its place, and knows none.
   */
  | (Subject & {
      readonly report: "stop";
      readonly token: number | null;
      readonly atMs: number;
      /** The release carries a keep time that lasts at least until then. */
      readonly keptUntilMs?: number;
    })
  /** At each change of what the sidecar says; `status` 0: no answer. */
  | {
      readonly report: "answer";
      readonly atMs: number;
      readonly status: number;
      readonly reason: string;
      readonly holder: string | null;
    }
  /** A write to the ledger. `late`: sent on purpose after the end of the tenure, for the fence to catch. */
  | (Subject & {
      readonly report: "write";
      readonly token: number;
      readonly decidedAtMs: number;
      readonly untilMs: number;
      readonly late: boolean;
    })
  | { readonly report: "outcome"; readonly outcome: Outcome }
  | { readonly report: "resigned"; readonly status: number }
  /** An answer that breaks the contract by itself. */
  | { readonly report: "broken"; readonly text: string };
