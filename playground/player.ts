/** Controls the playback position: play, pause, step and rewind. */
import { firstAfter } from "./track.ts";
import type { PlaybackSource } from "./live-simulation.ts";

/** The playback speeds, from real time to slow enough to follow a single message. */
export const SPEEDS = [
  { name: "1×", rate: 1 },
  { name: "¼", rate: 0.25 },
  { name: "1⁄20", rate: 0.05 },
] as const;

/** Limits the time that one frame advances, so that a background tab resumes where it stopped. */
const MAX_FRAME_MS = 500;

export class Player {
  source: PlaybackSource;
  atMs: number;
  isPlaying = false;
  rate: number = SPEEDS[1].rate;
  readonly #fromMs: number;

  /** @param fromMs The earliest time that can be shown. */
  constructor(source: PlaybackSource, fromMs: number) {
    this.source = source;
    this.#fromMs = fromMs;
    this.atMs = fromMs;
  }

  /** Whether playback has reached a violation, which ends the run. */
  get isOver(): boolean {
    return this.atMs >= this.source.nowMs && this.source.violation !== null;
  }

  /** The index of the pod whose application may act, or -1 if there is none. */
  get holder(): number {
    return this.source.recording.pods.findIndex((track) => (track.at(this.atMs)?.actsUntilMs ?? 0) > this.atMs);
  }

  /** @param elapsedMs The real time since the previous frame. */
  advance(elapsedMs: number): void {
    if (!this.isPlaying) return;
    const toMs = this.atMs + Math.min(elapsedMs, MAX_FRAME_MS) * this.rate;
    this.source.runUntil(toMs);
    this.atMs = Math.min(toMs, this.source.nowMs);
    if (this.atMs < toMs) this.isPlaying = false;
  }

  step(): void {
    this.isPlaying = false;
    const { moments } = this.source.recording;
    const next = moments[firstAfter(moments, this.atMs)];
    if (next === undefined) this.source.runToNextChange();
    this.atMs = next?.atMs ?? this.source.nowMs;
  }

  back(): void {
    const { moments } = this.source.recording;
    let last = firstAfter(moments, this.atMs) - 1;
    if ((moments[last]?.atMs ?? 0) >= this.atMs) last -= 1;
    this.goTo(moments[last]?.atMs ?? 0);
  }

  goTo(atMs: number): void {
    this.isPlaying = false;
    this.atMs = Math.max(this.#fromMs, Math.min(atMs, this.source.nowMs));
  }
}
