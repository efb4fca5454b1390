/** The status page's table of named locks. A group may have thousands, so only the first matches are rendered. */
import { LOCK_COLUMNS, lockCells, lockWarnings, sortLocks } from "../lock-list.ts";
import type { ClusterLocksResponse, LockDetails } from "../../features/operator/api.ts";
import { byId, element, setChildren, setText } from "./dom.ts";
import { headingRow, tableRow } from "./table.ts";

const INITIAL_ROWS = 25;
const MORE_ROWS = 250;

export class LockTable {
  #locks: readonly LockDetails[] = [];
  #filter = "";
  #limit = INITIAL_ROWS;

  constructor() {
    setChildren(byId("lock-columns"), [headingRow(LOCK_COLUMNS)]);
    byId("lock-filter").addEventListener("input", ({ target }) => {
      if (target instanceof HTMLInputElement) this.#filter = target.value.trim().toLowerCase();
      this.#limit = INITIAL_ROWS;
      this.#draw();
    });
    byId("more-locks").addEventListener("click", () => {
      this.#limit += MORE_ROWS;
      this.#draw();
    });
  }

  update(response: ClusterLocksResponse): void {
    this.#locks = sortLocks(response.locks);
    // Once shown, the section stays, so that the page does not jump while short-lived locks come and go.
    if (this.#locks.length > 0) byId("named-locks").hidden = false;
    setChildren(
      byId("lock-warnings"),
      lockWarnings(response).map((text) => element("li", "trouble", text)),
    );
    this.#draw();
  }

  #draw(): void {
    const matches = this.#locks.filter(({ name, pod, client }) =>
      [name, pod, client].some((text) => text?.toLowerCase().includes(this.#filter) === true),
    );
    const shown = matches.slice(0, this.#limit);
    const rows = shown.map((lock) => tableRow(LOCK_COLUMNS, lockCells(lock)));
    setChildren(byId("locks"), rows);
    const total = `${matches.length.toLocaleString("en")}${this.#filter === "" ? "" : " matching"}`;
    setText(byId("lock-count"), `Showing ${shown.length.toLocaleString("en")} of ${total}`);
    byId("more-locks").hidden = shown.length === matches.length;
  }
}
