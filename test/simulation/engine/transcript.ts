/**
 * A ring buffer of the last events, for debugging a failure, and a fingerprint of all events. Lines are formatted
 * lazily.
 */
const KEPT_LINES = 160;

interface Line {
  readonly atMs: number;
  readonly node: number;
  readonly format: () => string;
}

export class Transcript {
  readonly #lines: (Line | undefined)[] = Array.from({ length: KEPT_LINES });
  #count = 0;
  #fingerprint = 0;

  /**
   * @param node the machine's position, or -1 for an event of the whole world
   * @param mark a number that distinguishes this kind of line in the fingerprint
   */
  add(atMs: number, node: number, mark: number, format: () => string): void {
    this.#lines[this.#count % KEPT_LINES] = { atMs, node, format };
    this.#count += 1;
    this.#mix(Math.floor(atMs * 1_024));
    this.#mix(node * 65_537 + mark);
  }

  get fingerprint(): string {
    return this.#fingerprint.toString(16).padStart(8, "0");
  }

  get text(): string {
    const lines = [];
    for (let back = Math.min(KEPT_LINES, this.#count); back > 0; back -= 1) {
      const line = this.#lines[(this.#count - back) % KEPT_LINES];
      if (line === undefined) continue;
      const source = line.node < 0 ? "--" : `n${line.node}`;
      lines.push(`${line.atMs.toFixed(3).padStart(12)} ${source} ${line.format()}`);
    }
    return lines.join("\n");
  }

  #mix(value: number): void {
    this.#fingerprint = Math.imul(this.#fingerprint ^ (value >>> 0), 0x01000193) >>> 0;
    this.#fingerprint = (this.#fingerprint ^ (this.#fingerprint >>> 15)) >>> 0;
  }
}
