/**
 * Switches the terminal to the alternate screen and raw input. The cursor, screen and line editing are restored on
 * every exit except SIGKILL.
 */
import { emitKeypressEvents, type Key } from "node:readline";
import type { Display } from "./ansi.ts";

const ENTER = "\u001B[?1049h\u001B[?25l\u001B[2J";
const LEAVE = "\u001B[0m\u001B[?25h\u001B[?1049l";
const HOME = "\u001B[H";
const CLEAR_LINE = "\u001B[K";
const CLEAR_SCREEN = "\u001B[2J";

/** Returns a key name such as `up`, `tab` or a letter. Ctrl-C and Ctrl-D are `quit`; other chords are `other`. */
export function keyOf({ name = "other", ctrl = false, meta = false }: Key): string {
  if (ctrl && (name === "c" || name === "d")) return "quit";
  return ctrl || meta ? "other" : name;
}

export class Terminal {
  readonly #onExit = (): void => this.close();
  readonly #onResize = (): void => void process.stdout.write(CLEAR_SCREEN);
  readonly #onKeypress: (text: string | undefined, key: Key) => void;
  #isOpen = false;

  constructor(onKey: (key: string) => void) {
    this.#onKeypress = (_text, key) => onKey(keyOf(key));
  }

  open(): void {
    this.#isOpen = true;
    process.on("exit", this.#onExit);
    process.stdout.on("resize", this.#onResize);
    emitKeypressEvents(process.stdin);
    process.stdin.setRawMode(true).on("keypress", this.#onKeypress).resume();
    process.stdout.write(ENTER);
  }

  get display(): Display {
    const { columns, rows } = process.stdout;
    const { NO_COLOR = "", LC_ALL = "", LC_CTYPE = "", LANG = "" } = process.env;
    // The precedence follows setlocale(3). Any non-empty NO_COLOR disables colors (https://no-color.org).
    const locale = [LC_ALL, LC_CTYPE, LANG].find((value) => value !== "") ?? "";
    return { columns, rows, colors: NO_COLOR === "", unicode: /utf-?8/iu.test(locale) };
  }

  /** Overwrites the screen line by line in a single write, to avoid flicker. */
  show(lines: readonly string[]): void {
    if (this.#isOpen) process.stdout.write(HOME + lines.map((line) => CLEAR_LINE + line).join("\r\n"));
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    process.off("exit", this.#onExit);
    process.stdout.off("resize", this.#onResize);
    process.stdin.off("keypress", this.#onKeypress).pause();
    process.stdin.setRawMode(false);
    process.stdout.write(LEAVE);
  }
}
