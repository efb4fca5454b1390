/** Draws the pods in a circle, each with its remaining lease and promise, and the group lease in the center. */
import type { Dial } from "./dial.ts";
import { element, setAttributes, setText, svgElement } from "./dom.ts";

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** The radius of the circle, in a 100 by 100 square. */
const RADIUS = 36;

/** The diameter of each dial, chosen so that neighbors do not overlap. */
export function dialDiameter(count: number): number {
  return Math.min(29, 1.7 * RADIUS * Math.sin(Math.PI / Math.max(3, count)));
}

/** The first pod is at the top and the others follow clockwise. Position -1 is the center. */
export function positionOf(position: number, count: number): Point {
  if (position < 0) return { x: 50, y: 50 };
  const angle = (position / count) * 2 * Math.PI - Math.PI / 2;
  return { x: 50 + RADIUS * Math.cos(angle), y: 50 + RADIUS * Math.sin(angle) };
}

function createDial({ x, y }: Point): HTMLButtonElement {
  const button = element("button", "dial", element("b"), element("span", "note"), element("span", "detail"));
  button.style.left = `${x}%`;
  button.style.top = `${y}%`;
  return button;
}

function drawDial(button: HTMLElement, { name, note, detail, tone, lease, promise }: Dial): void {
  for (const [position, text] of [name, note, detail].entries()) setText(button.children[position], text);
  setAttributes(button, { "data-tone": tone });
  button.style.setProperty("--lease", lease.toFixed(3));
  button.style.setProperty("--promised", promise.toFixed(3));
}

export class Ring {
  /** The SVG layer behind the dials, 100 units wide and high. */
  readonly layer = svgElement("svg", { class: "layer", viewBox: "0 0 100 100", "aria-hidden": "true" });
  readonly center: HTMLButtonElement;
  readonly pods: readonly HTMLButtonElement[];
  readonly #links: { readonly from: number; readonly to: number; readonly line: SVGLineElement }[] = [];

  constructor(host: HTMLElement, count: number) {
    this.center = createDial(positionOf(-1, count));
    this.center.classList.add("middle");
    this.pods = Array.from({ length: count }, (_, position) => createDial(positionOf(position, count)));
    for (let from = 0; from < count; from += 1) {
      for (let to = -1; to < from; to += 1) {
        const a = positionOf(from, count);
        const b = positionOf(to, count);
        this.#links.push({ from, to, line: svgElement("line", { x1: a.x, y1: a.y, x2: b.x, y2: b.y }) });
      }
    }
    this.layer.append(...this.#links.map(({ line }) => line));
    host.classList.add("ring");
    host.classList.toggle("sparse", count <= 3);
    host.style.setProperty("--dial", String(dialDiameter(count)));
    // With three pods, the bottom of the circle is empty.
    host.style.marginBottom = count === 3 ? "-10%" : "0";
    host.replaceChildren(this.layer, ...this.pods, this.center);
  }

  draw(pods: readonly Dial[], middle: Dial): void {
    for (const [position, dial] of [...pods, middle].entries()) drawDial(this.pods[position] ?? this.center, dial);
  }

  /** @param stateOf `cut`: the link is down. `busy`: a message is in flight. A `to` of -1 is the group lease. */
  drawLinks(stateOf: (from: number, to: number) => "open" | "cut" | "busy"): void {
    for (const { from, to, line } of this.#links) setAttributes(line, { class: `link ${stateOf(from, to)}` });
  }
}
