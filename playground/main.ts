/** The playground's entry point. It shows either an interactive simulation or the replay of a finished run. */
import { byId, createButton, element, setAttributes, setText } from "../src/cli/page/dom.ts";
import { Ring } from "../src/cli/page/ring.ts";
import { FaultControls } from "./fault-controls.ts";
import { dialOfGroupLease, dialOfPod } from "./dials.ts";
import { MessageLayer } from "./message-layer.ts";
import { Lanes } from "./lanes.ts";
import { Player, SPEEDS } from "./player.ts";
import { Recording } from "./recording.ts";
import { type FinishedRun, unpack } from "./run.ts";
import { isScenarioName, WARM_UP_MS, SCENARIOS } from "./scenarios.ts";
import { type PlaybackSource, LiveSimulation, TIMING } from "./live-simulation.ts";
import { Narration } from "./narration.ts";

const PODS = 3;
/** The seed of the interactive simulation. */
const SEED = 3;
/** The frame interval if the user prefers reduced motion. */
const REDUCED_MOTION_FRAME_MS = 300;
/** The replay of a run with a violation starts this long before the violation. */
const VIOLATION_LEAD_MS = 4_000;

const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

class Page {
  readonly #player: Player;
  readonly #simulation: LiveSimulation | null;
  readonly #names: readonly string[];
  readonly #leaseMs: number;
  readonly #zeroMs: number;
  readonly #ring: Ring;
  readonly #messages: MessageLayer;
  readonly #lanes = new Lanes(byId("lanes") as HTMLCanvasElement);
  readonly #narration: Narration;
  readonly #controls: FaultControls | null;
  #frameAtMs = 0;

  /** @param run The run to replay, or null for an interactive simulation. */
  constructor(run: FinishedRun | null) {
    const simulation = run === null ? new LiveSimulation(PODS, SEED) : null;
    const source = simulation ?? sourceOf(run as FinishedRun);
    const pods = source.recording.pods.length;
    this.#simulation = simulation;
    this.#names = Array.from({ length: pods }, (_, position) => `app-${position}`);
    this.#leaseMs = run?.leaseMs ?? TIMING.leaseDurationMs;
    this.#zeroMs = run === null ? WARM_UP_MS : 0;
    this.#player = new Player(source, this.#zeroMs);
    this.#ring = new Ring(byId("ring"), pods);
    this.#messages = new MessageLayer(this.#ring);
    const draw = (): void => this.draw();
    this.#narration = new Narration(this.#player, this.#zeroMs, draw);
    this.#controls =
      simulation === null ? null : new FaultControls(this.#ring, this.#names, simulation, this.#player, draw);
    this.#addListeners();
    if (run === null) this.#addScenarioLinks();
    else this.#addSeekBar(run);
  }

  openScenario(): void {
    const name = location.hash.slice(1);
    const scenario = isScenarioName(name) ? SCENARIOS[name] : null;
    for (const link of byId("scenarios").children)
      setAttributes(link, {
        "aria-current": String(link.getAttribute("href") === (scenario === null ? "#" : `#${name}`)),
      });
    byId("script-ended").hidden = true;
    this.#player.isPlaying = true;
    if (this.#simulation === null) return;
    this.#simulation.rewindTo(0);
    this.#simulation.runUntil(WARM_UP_MS);
    if (scenario !== null) this.#simulation.play(scenario);
    this.#player.goTo(WARM_UP_MS);
    this.#player.isPlaying = true;
    this.#controls?.select(this.#player.holder);
    this.draw();
  }

  frame(nowMs: number): void {
    requestAnimationFrame((next) => this.frame(next));
    const elapsedMs = nowMs - this.#frameAtMs;
    if (reducedMotion.matches && elapsedMs < REDUCED_MOTION_FRAME_MS) return;
    this.#frameAtMs = nowMs;
    if (!this.#player.isPlaying) return;
    this.#player.advance(elapsedMs);
    this.draw();
  }

  draw(): void {
    const { source, atMs, isPlaying, rate } = this.#player;
    const { recording } = source;
    const states = recording.pods.map((track) => track.at(atMs));
    const pods = states.map((state, position) =>
      dialOfPod(this.#names[position] ?? "", state, states, atMs, this.#leaseMs),
    );
    this.#ring.draw(pods, dialOfGroupLease(recording.groupLease.at(atMs), atMs));
    this.#messages.draw(recording, atMs, reducedMotion.matches);
    this.#lanes.draw(recording, this.#names, atMs, this.#zeroMs);
    this.#narration.draw();
    this.#controls?.draw();
    (byId("seek") as HTMLInputElement).valueAsNumber = atMs;
    setText(byId("play"), isPlaying ? "Pause" : "Play");
    for (const [position, button] of [...byId("speeds").children].entries())
      setAttributes(button, { "aria-pressed": String(SPEEDS[position]?.rate === rate) });
  }

  #addScenarioLinks(): void {
    const links = [["#", "No faults"], ...Object.entries(SCENARIOS).map(([name, { title }]) => [`#${name}`, title])];
    for (const [href = "", title = ""] of links) {
      const link = element("a", "", title);
      link.href = href;
      // Clicking the current scenario restarts it, although the hash does not change.
      link.addEventListener("click", () => (location.hash || "#") === href && this.openScenario());
      byId("scenarios").append(link);
    }
    addEventListener("hashchange", () => this.openScenario());
  }

  /** A finished run is fully recorded, so the user can seek to any time. */
  #addSeekBar({ seed, violation, nowMs }: FinishedRun): void {
    const player = this.#player;
    const seek = byId("seek") as HTMLInputElement;
    seek.hidden = false;
    seek.max = String(nowMs);
    seek.addEventListener("input", () => {
      player.goTo(seek.valueAsNumber);
      this.draw();
    });
    player.rate = 1;
    if (violation !== null) player.goTo(nowMs - VIOLATION_LEAD_MS);
    setText(byId("about"), `Seed ${seed}: a replay of the real code in the simulator, with all injected faults.`);
  }

  #addListeners(): void {
    const player = this.#player;
    const on = (id: string, action: () => void): void =>
      byId(id).addEventListener("click", () => {
        action();
        this.draw();
      });
    on("play", () => (player.isPlaying = !player.isPlaying));
    on("step", () => player.step());
    on("back", () => player.back());
    for (const { name, rate } of SPEEDS) {
      const choose = (): void => {
        player.rate = rate;
        this.draw();
      };
      byId("speeds").append(createButton(name, "", choose));
    }
    byId("lanes").addEventListener("click", ({ offsetX }) => {
      const atMs = this.#lanes.momentAt(offsetX);
      if (atMs !== null) player.goTo(atMs);
      this.draw();
    });
    // Space presses a button that has the focus, which only a user of the keyboard expects.
    document.addEventListener("click", ({ detail }) => {
      if (detail > 0) document.querySelector<HTMLElement>(":is(button, a, summary):focus")?.blur();
    });
    document.addEventListener("keydown", (event) => this.#onKey(event));
    addEventListener("resize", () => this.draw());
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.draw());
  }

  #onKey(event: KeyboardEvent): void {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const button = { " ": "play", ArrowLeft: "back", ArrowRight: "step" }[event.key];
    const isOnButton = event.target instanceof HTMLElement && event.target.matches("button, a, summary");
    if (button !== undefined && !(event.key === " " && isOnButton)) byId(button).click();
    else if (this.#controls?.onKey(event.key) !== true) return;
    event.preventDefault();
  }
}

/** Adapts a finished run for playback. There is nothing left to simulate. */
function sourceOf({ recorded, nowMs, violation }: FinishedRun): PlaybackSource {
  return {
    recording: new Recording(recorded),
    nowMs,
    violation,
    runUntil: () => undefined,
    runToNextChange: () => undefined,
  };
}

function start(run: FinishedRun | null): void {
  const page = new Page(run);
  page.openScenario();
  page.draw();
  page.frame(0);
}

const packed = (byId("run") as HTMLTemplateElement).content.textContent.trim();
if (packed === "") start(null);
else unpack(packed).then(start);
