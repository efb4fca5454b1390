/**
 * A map for the many collections that rarely have a second entry, such as those of each lock. An empty `Map` takes
 * about 250 bytes, which the garbage collector has to trace in a full table.
 *
 * It iterates like a `Map`: in order of insertion, and including the entries that are added meanwhile.
 */
export class SmallMap<Key, Value extends object> {
  #key: Key | undefined;
  #value: Value | undefined;
  /** Counts the insertions of the inline entry, so that an iteration notices a new one. */
  #insertions = 0;
  /** All entries that are newer than the inline one. Once this map exists, it receives every insertion. */
  #later: Map<Key, Value> | null = null;

  get size(): number {
    return (this.#value === undefined ? 0 : 1) + (this.#later?.size ?? 0);
  }

  get(key: Key): Value | undefined {
    return this.#isInline(key) ? this.#value : this.#later?.get(key);
  }

  has(key: Key): boolean {
    return this.get(key) !== undefined;
  }

  set(key: Key, value: Value): void {
    if (this.#isInline(key)) {
      this.#value = value;
    } else if (this.#value === undefined && this.#later === null) {
      this.#key = key;
      this.#value = value;
      this.#insertions += 1;
    } else {
      (this.#later ??= new Map()).set(key, value);
    }
  }

  delete(key: Key): void {
    if (!this.#isInline(key)) return void this.#later?.delete(key);
    this.#key = undefined;
    this.#value = undefined;
  }

  *values(): Generator<Value> {
    for (let visited = 0; this.#value !== undefined && visited !== this.#insertions;) {
      visited = this.#insertions;
      yield this.#value;
    }
    if (this.#later !== null) yield* this.#later.values();
  }

  #isInline(key: Key): boolean {
    return this.#value !== undefined && this.#key === key;
  }
}
