/**
 * Draws one lane per pod, with its leases and promises over time. The part to the right of the current-time line is the
 * future, where bars extend to their deadlines.
 */
import type { PodState } from "./recorded.ts";
import type { Recording } from "./recording.ts";
import type { Track } from "./track.ts";

/** How much history a wide page shows. A narrow page shows less. */
const MAX_PAST_MS = 5_200;
const FUTURE_MS = 2_300;
const MS_PER_PIXEL = 16;
const ROW_HEIGHT = 44;
const HEADER_HEIGHT = 22;
const LABEL_WIDTH = 58;
/** How often an application writes. */
const WRITE_INTERVAL_MS = 125;

interface Interval {
  readonly fromMs: number;
  toMs: number;
  untilMs: number;
  readonly key: unknown;
}

/** Merges consecutive states into one interval if they have the same key and no gap between them. */
function intervalsOf(
  track: Track<PodState>,
  [fromMs, toMs]: readonly [number, number],
  read: (state: PodState) => { readonly untilMs: number; readonly key: unknown },
): readonly Interval[] {
  const intervals: Interval[] = [];
  for (const part of track.between(fromMs, toMs)) {
    const { untilMs, key } = read(part.value);
    const last = intervals.at(-1);
    if (last !== undefined) last.untilMs = Math.min(last.untilMs, Math.max(last.toMs, part.fromMs));
    if (untilMs <= part.fromMs) continue;
    const end = Math.min(part.toMs, untilMs);
    if (last !== undefined && last.key === key && last.toMs >= part.fromMs) {
      last.toMs = end;
      last.untilMs = untilMs;
    } else intervals.push({ fromMs: part.fromMs, toMs: end, untilMs, key });
  }
  return intervals;
}

export class Lanes {
  readonly #canvas: HTMLCanvasElement;
  readonly #context: CanvasRenderingContext2D;
  readonly #colors: CSSStyleDeclaration;
  #width = 0;
  #nowMs = 0;
  #pastMs = MAX_PAST_MS;

  constructor(canvas: HTMLCanvasElement) {
    const context = canvas.getContext("2d");
    if (context === null) throw new Error("this browser does not support canvas rendering");
    this.#canvas = canvas;
    this.#context = context;
    this.#colors = getComputedStyle(canvas);
  }

  /** The time at an x coordinate, or null if the coordinate is over the labels or in the future. */
  momentAt(x: number): number | null {
    const atMs =
      this.#nowMs - this.#pastMs + ((x - LABEL_WIDTH) / (this.#width - LABEL_WIDTH)) * (this.#pastMs + FUTURE_MS);
    return x < LABEL_WIDTH || atMs >= this.#nowMs ? null : atMs;
  }

  draw(recording: Recording, names: readonly string[], nowMs: number, zeroMs: number): void {
    this.#fit(HEADER_HEIGHT + ROW_HEIGHT * recording.pods.length);
    this.#nowMs = nowMs;
    const { pods, lateWrites } = recording;
    this.#drawGrid(zeroMs, pods.length);
    for (const [position, track] of pods.entries()) {
      const top = HEADER_HEIGHT + ROW_HEIGHT * position;
      this.#text(names[position] ?? "", 0, top + 25, "--ink", 600);
      this.#drawPod(track, top, recording);
      for (const { atMs, pod, isRejected } of lateWrites) {
        if (pod === position && atMs <= nowMs && atMs > nowMs - this.#pastMs)
          this.#drawLateWrite(atMs, top, isRejected);
      }
    }
  }

  #drawPod(track: Track<PodState>, top: number, recording: Recording): void {
    const nowMs = this.#nowMs;
    const window = [nowMs - this.#pastMs, nowMs] as const;
    for (const { fromMs, toMs } of intervalsOf(track, window, ({ phase }) => ({ untilMs: Infinity, key: phase }))) {
      const phase = track.at(fromMs)?.phase;
      if (phase === "dead" || phase === "paused") this.#bar([fromMs, toMs], top + 8, 27, "--line", 0.55);
    }
    for (const interval of intervalsOf(track, window, (state) => ({ untilMs: state.promiseUntilMs, key: 0 }))) {
      this.#bar([interval.fromMs, interval.toMs], top + 29, 4, "--promise", 1);
      if (interval.toMs >= nowMs) this.#bar([nowMs, interval.untilMs], top + 29, 4, "--promise", 0.45);
    }
    for (const interval of intervalsOf(track, window, ({ actsUntilMs, token }) => ({
      untilMs: actsUntilMs,
      key: token,
    }))) {
      this.#bar([interval.fromMs, interval.toMs], top + 10, 15, "--acts", 1);
      if (interval.toMs >= nowMs) this.#bar([nowMs, interval.untilMs], top + 10, 15, "--acts", 0.32);
      this.#drawWrites(track, interval, top, recording);
    }
  }

  #drawWrites(track: Track<PodState>, { fromMs, toMs, key }: Interval, top: number, recording: Recording): void {
    const left = Math.max(fromMs, this.#nowMs - this.#pastMs);
    const first = Math.ceil(left / WRITE_INTERVAL_MS) * WRITE_INTERVAL_MS;
    for (let atMs = first; atMs < toMs; atMs += WRITE_INTERVAL_MS) {
      if (track.at(atMs)?.phase === "paused") continue;
      const isRejected = recording.newestTokenAt(atMs) !== key;
      if (isRejected) this.#bar([atMs - 10, atMs + 30], top + 10, 15, "--trouble", 1);
      else this.#bar([atMs, atMs + 12], top + 14, 7, "--card", 0.75);
    }
    const [x, end] = [this.#x(left) + 6, this.#x(toMs)];
    const label = `token ${String(key)}`;
    const width = this.#context.measureText(label).width;
    if (end - x < width + 12) return;
    this.#setFill("--acts").fillRect(x - 4, top + 11, width + 6, 13);
    this.#text(label, x, top + 22, "--card", 500, 11);
  }

  #drawLateWrite(atMs: number, top: number, isRejected: boolean): void {
    const x = this.#x(atMs);
    this.#text(isRejected ? "✕ rejected" : "✓ written", x - 4, top + 22, isRejected ? "--trouble" : "--acts", 600, 12);
  }

  #drawGrid(zeroMs: number, rows: number): void {
    const first = Math.ceil((this.#nowMs - this.#pastMs - zeroMs) / 1_000);
    const last = Math.floor((this.#nowMs + FUTURE_MS - zeroMs) / 1_000);
    for (let second = Math.max(0, first); second <= last; second += 1) {
      const x = this.#x(zeroMs + second * 1_000);
      this.#line(x, 16, HEADER_HEIGHT + ROW_HEIGHT * rows, "--line", 1);
      const isBesideNow = Math.abs(x + 12 - this.#x(this.#nowMs)) < 18;
      if (!isBesideNow) this.#text(`${second} s`, x + 4, 11, "--quiet", 400, 11);
    }
    this.#line(this.#x(this.#nowMs), 0, HEADER_HEIGHT + ROW_HEIGHT * rows, "--ink", 1.5);
  }

  #bar([fromMs, toMs]: readonly [number, number], y: number, height: number, color: string, alpha: number): void {
    const [from, to] = [Math.max(LABEL_WIDTH, this.#x(fromMs)), Math.min(this.#width, this.#x(toMs))];
    if (to > from) this.#setFill(color, alpha).fillRect(from, y, to - from, height);
  }

  #line(x: number, from: number, to: number, color: string, width: number): void {
    if (x >= LABEL_WIDTH) this.#setFill(color).fillRect(x - width / 2, from, width, to - from);
  }

  #text(text: string, x: number, y: number, color: string, weight: number, size = 13): void {
    this.#context.font = `${weight} ${size}px ${this.#colors.fontFamily}`;
    this.#setFill(color).fillText(text, x, y);
  }

  #setFill(color: string, alpha = 1): CanvasRenderingContext2D {
    this.#context.globalAlpha = alpha;
    this.#context.fillStyle = this.#colors.getPropertyValue(color);
    return this.#context;
  }

  #x(atMs: number): number {
    return (
      LABEL_WIDTH + ((atMs - this.#nowMs + this.#pastMs) / (this.#pastMs + FUTURE_MS)) * (this.#width - LABEL_WIDTH)
    );
  }

  #fit(height: number): void {
    const scale = devicePixelRatio;
    this.#width = this.#canvas.clientWidth;
    this.#pastMs = Math.min(MAX_PAST_MS, MS_PER_PIXEL * (this.#width - LABEL_WIDTH) - FUTURE_MS);
    const [width, pixelHeight] = [Math.round(this.#width * scale), Math.round(height * scale)];
    if (this.#canvas.width !== width || this.#canvas.height !== pixelHeight) {
      this.#canvas.width = width;
      this.#canvas.height = pixelHeight;
      this.#canvas.style.height = `${height}px`;
    }
    this.#context.setTransform(scale, 0, 0, scale, 0, 0);
    this.#context.clearRect(0, 0, this.#width, height);
  }
}
