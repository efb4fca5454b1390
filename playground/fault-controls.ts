/** The buttons and keys that inject faults into the selected pod. */
import { byId, createButton, element, setAttributes, setText } from "../src/cli/page/dom.ts";
import type { Ring } from "../src/cli/page/ring.ts";
import type { Player } from "./player.ts";
import type { PodState } from "./recorded.ts";
import type { ActionKind } from "./scenarios.ts";
import { SLOW_RATE, type LiveSimulation } from "./live-simulation.ts";

interface Target extends PodState {
  readonly mayAct: boolean;
  readonly isPartitioned: boolean;
}

interface Control {
  readonly kind: ActionKind;
  readonly key: string;
  readonly label: (pod: Target) => string;
  readonly isPossible: (pod: Target) => boolean;
}

const isAlive = ({ phase }: PodState): boolean => phase !== "dead";

const CONTROLS: readonly Control[] = [
  // A deleted pod's replacement starts by itself.
  { kind: "kill", key: "k", label: (pod) => (isAlive(pod) ? "Kill" : "Start"), isPossible: (pod) => !pod.isDeleted },
  { kind: "pause", key: "p", label: ({ phase }) => (phase === "paused" ? "Resume" : "Freeze"), isPossible: isAlive },
  { kind: "cut", key: "c", label: (pod) => (pod.isPartitioned ? "Reconnect" : "Partition"), isPossible: () => true },
  { kind: "clock", key: "s", label: ({ rate }) => clockLabel(rate), isPossible: isAlive },
  { kind: "lose", key: "d", label: () => "Wipe disk", isPossible: isAlive },
  { kind: "handover", key: "h", label: () => "Hand over", isPossible: (pod) => pod.mayAct && isAlive(pod) },
];

function clockLabel(rate: number): string {
  if (rate === 1) return "Slow clock";
  return rate === SLOW_RATE ? "Break clock" : "Fix clock";
}

export class FaultControls {
  readonly #ring: Ring;
  readonly #names: readonly string[];
  readonly #simulation: LiveSimulation;
  readonly #player: Player;
  readonly #drawPage: () => void;
  readonly #title = element("b");
  readonly #buttons: readonly HTMLButtonElement[];
  #selected = 0;

  constructor(ring: Ring, names: readonly string[], simulation: LiveSimulation, player: Player, drawPage: () => void) {
    this.#ring = ring;
    this.#names = names;
    this.#simulation = simulation;
    this.#player = player;
    this.#drawPage = drawPage;
    this.#buttons = CONTROLS.map(({ kind, key }) => createButton("", key, () => this.#perform(kind)));
    byId("controls").append(this.#title, ...this.#buttons);
    for (const [position, pod] of ring.pods.entries()) pod.addEventListener("click", () => this.select(position));
    ring.center.title = "Stop or restore the API server (a)";
    ring.center.addEventListener("click", () => this.#perform("api"));
  }

  /** Handles a key press, and returns whether the key belongs to a control. */
  onKey(key: string): boolean {
    const position = Number(key) - 1;
    const control = CONTROLS.findIndex((each) => each.key === key);
    if (key === "a") this.#perform("api");
    else if (control >= 0) this.#buttons[control]?.click();
    else if (this.#names[position] !== undefined) this.select(position);
    else return false;
    return true;
  }

  draw(): void {
    const { atMs, source } = this.#player;
    const pod = source.recording.pods[this.#selected]?.at(atMs) ?? null;
    setText(this.#title, this.#names[this.#selected] ?? "");
    for (const [position, button] of this.#ring.pods.entries())
      setAttributes(button, { "aria-pressed": String(position === this.#selected) });
    if (pod === null) return;
    const isPartitioned = this.#simulation.isPartitioned(this.#selected, atMs);
    const target = { ...pod, mayAct: pod.actsUntilMs > atMs, isPartitioned };
    for (const [position, { label, isPossible }] of CONTROLS.entries()) {
      const button = this.#buttons[position];
      const text = button?.firstElementChild ?? null;
      if (button === undefined || text === null) continue;
      setText(text, label(target));
      button.disabled = !isPossible(target);
    }
  }

  select(position: number): void {
    this.#selected = Math.max(0, position);
    this.draw();
  }

  #perform(kind: ActionKind): void {
    const player = this.#player;
    // From here on, the run is the user's own.
    const scenario = byId("scenarios").querySelector('[aria-current="true"]');
    scenario?.setAttribute("aria-current", "false");
    if (scenario !== null && this.#simulation.hasActionAfter(player.atMs)) byId("script-ended").hidden = false;

    // An action in the past discards everything after it, and the simulation continues from there.
    if (player.atMs < this.#simulation.nowMs) this.#simulation.rewindTo(player.atMs);
    this.#simulation.perform(kind, this.#selected);
    player.isPlaying = true;
    this.#drawPage();
  }
}
