/** The IPC messages between an application and the test bed. Times are in ms on the machine's real CLOCK_MONOTONIC. */
import type { Outcome } from "./workload-plan.ts";

export type ApplicationCommand =
  /** Sets the port of the sidecar's lock API. Null means that the sidecar is down. */
  | { readonly command: "set-port"; readonly port: number | null }
  /** Stop working, then resign. */
  | { readonly command: "resign" }
  /** Acquire `size` named locks at once, and hold each for `holdMs`. */
  | { readonly command: "burst"; readonly id: number; readonly size: number; readonly holdMs: number }
  /** Acknowledges one stop report. */
  | { readonly command: "stop-recorded" };

/** Both fields are absent in reports about the default lock. */
interface Subject {
  /** A named lock or a partition. */
  readonly lock?: string;
  /** The contender within the pod. */
  readonly client?: string;
}

export type Report =
  /** The interval in which the application may act, sent at each renewal. `untilMs` reflects the pod's clock rate. */
  | (Subject & { readonly report: "claim"; readonly token: number; readonly fromMs: number; readonly untilMs: number })
  /**
   * The application has permanently stopped using this token, before its deadline. A null token comes from a restarted
   * application, and refers to any token that its killed predecessor held.
   */
  | (Subject & {
      readonly report: "stop";
      readonly token: number | null;
      readonly atMs: number;
      /** The release carries a keep time that lasts at least until then. */
      readonly keptUntilMs?: number;
    })
  /** Sent whenever the sidecar's response changes. A `status` of 0 means that there was no response. */
  | {
      readonly report: "response";
      readonly atMs: number;
      readonly status: number;
      readonly reason: string;
      readonly holder: string | null;
    }
  /** A write to the ledger. A `late` write is deliberately sent after the tenure, to test the fence. */
  | (Subject & {
      readonly report: "write";
      readonly token: number;
      readonly decidedAtMs: number;
      readonly untilMs: number;
      readonly late: boolean;
    })
  | { readonly report: "outcome"; readonly outcome: Outcome }
  | { readonly report: "resigned"; readonly status: number }
  /** Every lock of a burst has been acquired, and then released or lost. */
  | { readonly report: "burst-ended"; readonly id: number }
  /** A single response violated the API contract, or the application crashed. */
  | { readonly report: "violation"; readonly text: string };
