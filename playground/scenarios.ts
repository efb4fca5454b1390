/** The actions that can be applied to a pod, and the predefined scenarios that the documentation links to. */

export type ActionKind = "kill" | "pause" | "cut" | "clock" | "lose" | "handover" | "api";

export interface Action {
  /** In true time since the start of the simulation. */
  readonly atMs: number;
  readonly kind: ActionKind;
  /** The index of the pod. Actions on the API server ignore it. */
  readonly pod: number;
}

/** By this time the group has elected its first leader. Playback starts here. */
export const WARM_UP_MS = 9_000;

/** `on` selects the pod relative to the holder at that time, or reuses the pod of the previous action. */
interface ScenarioAction {
  readonly afterMs: number;
  readonly kind: ActionKind;
  readonly on: "holder" | "first other" | "second other" | "same pod";
}

export interface Scenario {
  readonly title: string;
  readonly actions: readonly ScenarioAction[];
}

export const SCENARIOS = {
  crash: { title: "Crash", actions: [{ afterMs: 900, kind: "kill", on: "holder" }] },
  handover: { title: "Handover", actions: [{ afterMs: 900, kind: "handover", on: "holder" }] },
  pause: {
    title: "Pause",
    actions: [
      { afterMs: 900, kind: "pause", on: "holder" },
      { afterMs: 4_400, kind: "pause", on: "same pod" },
    ],
  },
  cut: {
    title: "Network partition",
    actions: [
      { afterMs: 900, kind: "cut", on: "holder" },
      { afterMs: 4_900, kind: "cut", on: "same pod" },
    ],
  },
  "two-lost": {
    title: "Quorum loss",
    actions: [
      { afterMs: 900, kind: "kill", on: "first other" },
      { afterMs: 900, kind: "kill", on: "second other" },
    ],
  },
  "api-away": {
    title: "API server outage",
    actions: [
      { afterMs: 900, kind: "api", on: "holder" },
      { afterMs: 10_900, kind: "api", on: "holder" },
    ],
  },
  "broken-clock": {
    title: "Broken clock",
    actions: [
      { afterMs: 500, kind: "clock", on: "holder" },
      { afterMs: 500, kind: "clock", on: "same pod" },
      { afterMs: 900, kind: "cut", on: "same pod" },
    ],
  },
} as const satisfies Record<string, Scenario>;

export type ScenarioName = keyof typeof SCENARIOS;

export function isScenarioName(name: string): name is ScenarioName {
  return Object.hasOwn(SCENARIOS, name);
}
