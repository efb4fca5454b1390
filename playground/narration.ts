/** Renders the text next to the ring: the current caption, the applicable rule and the timeline of past events. */
import { byId, createButton, element, setAttributes, setText } from "../src/cli/page/dom.ts";
import type { Player } from "./player.ts";
import type { TimedCaption } from "./recorded.ts";
import { ruleOf } from "./rules.ts";
import { captionOfState, TWO_HOLDERS } from "./captions.ts";
import { firstAfter } from "./track.ts";

declare const DOCS: string;

const TIMELINE_LENGTH = 6;
/** How long an event remains the current caption. */
const CAPTION_DURATION_MS = 3_000;

export class Narration {
  readonly #player: Player;
  readonly #zeroMs: number;
  readonly #draw: () => void;
  #shown = "";

  constructor(player: Player, zeroMs: number, draw: () => void) {
    this.#player = player;
    this.#zeroMs = zeroMs;
    this.#draw = draw;
  }

  draw(): void {
    const { atMs, source, isOver } = this.#player;
    const { timeline, pods } = source.recording;
    setText(byId("time"), this.#time(atMs));
    const past = timeline.slice(firstAfter(timeline, this.#zeroMs), firstAfter(timeline, atMs));
    const last = past.at(-1) ?? null;
    const holders = pods.filter((track) => (track.at(atMs)?.actsUntilMs ?? 0) > atMs).length;
    // That two pods may act is a state, and no later event must hide it.
    const isRecent = last !== null && last.text !== TWO_HOLDERS.text && atMs - last.atMs < CAPTION_DURATION_MS;
    const now = isRecent && holders < 2 ? last : captionOfState(holders);
    const { text, rule } = isOver ? { text: `Invariant violated: ${source.violation}`, rule: "" } : now;
    const caption = byId("caption");
    setText(caption, text);
    setAttributes(caption, { "data-tone": isOver || text === TWO_HOLDERS.text ? "trouble" : "calm" });
    this.#showRule(rule);
    this.#showTimeline(past.slice(-TIMELINE_LENGTH).toReversed());
  }

  #time(atMs: number): string {
    return `${((atMs - this.#zeroMs) / 1_000).toFixed(2)} s`;
  }

  #showRule(name: string): void {
    const rule = ruleOf(name);
    byId("rule").hidden = rule === null;
    const [summary, text, link] = byId("rule").children;
    if (rule === null || summary === undefined || text === undefined || !(link instanceof HTMLAnchorElement)) return;
    setText(summary, rule.title);
    setText(text, rule.text);
    setText(link, `docs/${rule.page}`);
    // A published site serves the Markdown pages as HTML.
    const page = location.protocol === "file:" ? rule.page : rule.page.replace(".md", ".html");
    setAttributes(link, { href: `${DOCS}/${page}` });
  }

  #showTimeline(timeline: readonly TimedCaption[]): void {
    const key = timeline.map(({ atMs }) => atMs).join(" ");
    if (key === this.#shown) return;
    this.#shown = key;
    byId("timeline").replaceChildren(
      ...timeline.map(({ atMs, text }) => {
        const button = createButton(text, "", () => {
          this.#player.goTo(atMs);
          this.#draw();
        });
        button.prepend(element("time", "", this.#time(atMs)));
        button.title = "Rewind to this event";
        return element("li", "", button);
      }),
    );
  }
}
