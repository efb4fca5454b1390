/** The rows of the status page's tables. */
import { element, setAttributes } from "./dom.ts";

export function headingRow(columns: readonly string[]): HTMLElement {
  return element("tr", "", ...columns.map((column) => element("th", "", column)));
}

/** Each cell carries its column's name, because a narrow window shows a row as a list instead of hiding columns. */
export function tableRow(columns: readonly string[], cells: readonly (Node | string)[], className = ""): HTMLElement {
  const labeled = cells.map((content, index) => {
    const cell = element("td", content === "" || content === "-" ? "blank" : "", content);
    setAttributes(cell, { "data-column": columns[index] ?? "" });
    return cell;
  });
  return element("tr", className, ...labeled);
}
