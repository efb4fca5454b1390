/** Draws the messages in flight between pods, and the state of each link. */
import { setAttributes, svgElement } from "../src/cli/page/dom.ts";
import { positionOf, type Ring, dialDiameter } from "../src/cli/page/ring.ts";
import type { Recording } from "./recording.ts";

/** The radius of the group-lease dial in the center of the ring. */
const CENTER_RADIUS = 11;

export class MessageLayer {
  readonly #dots: SVGCircleElement[] = [];
  readonly #ring: Ring;

  constructor(ring: Ring) {
    this.#ring = ring;
  }

  /** @param reduceMotion Highlights a message's link instead of animating the message. */
  draw(recording: Recording, nowMs: number, reduceMotion: boolean): void {
    const pods = recording.pods.length;
    const edge = dialDiameter(pods) / 2;
    const isolated = recording.pods.map((track) => track.at(nowMs)?.isIsolated === true);
    const isAway = recording.groupLease.at(nowMs)?.isAway === true;
    const busy = new Set<string>();
    let used = 0;
    for (const message of recording.inFlightAt(nowMs)) {
      const { from, to, category, atMs, arrivalMs, isLost } = message;
      busy.add(`${from} ${to}`);
      if (reduceMotion) continue;
      const progress = (nowMs - atMs) / (arrivalMs - atMs);
      const [a, b] = [positionOf(from, pods), positionOf(to, pods)];
      const length = Math.hypot(b.x - a.x, b.y - a.y);
      const [start, end] = [(from < 0 ? CENTER_RADIUS : edge) / length, 1 - (to < 0 ? CENTER_RADIUS : edge) / length];
      const along = start + (end - start) * progress * (isLost ? 0.45 : 1);
      setAttributes(this.#dot(used), {
        class: `flight ${category}`,
        cx: (a.x + (b.x - a.x) * along).toFixed(2),
        cy: (a.y + (b.y - a.y) * along).toFixed(2),
        opacity: isLost ? (1 - progress).toFixed(2) : 1,
      });
      used += 1;
    }
    for (const dot of this.#dots.slice(used)) setAttributes(dot, { opacity: 0 });
    this.#ring.drawLinks((from, to) => {
      if (to < 0 ? isAway : isolated[from] === true || isolated[to] === true) return "cut";
      return reduceMotion && (busy.has(`${from} ${to}`) || busy.has(`${to} ${from}`)) ? "busy" : "open";
    });
  }

  #dot(position: number): SVGCircleElement {
    const known = this.#dots[position];
    if (known !== undefined) return known;
    const dot = svgElement("circle", { r: 0.9 });
    this.#dots.push(dot);
    this.#ring.layer.append(dot);
    return dot;
  }
}
