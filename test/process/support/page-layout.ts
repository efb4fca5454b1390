/** Expressions that find faults in the layout of the status page's tables. */

/** The tokens and times that are broken across lines. */
export const BROKEN_VALUES = `[...document.querySelectorAll("td, td *")].flatMap(({ firstChild: text }) =>
  [...(text?.nodeValue ?? "").matchAll(/\\d{15}|[\\d-]{10}T[\\d:+Z-]+/g)].filter(({ 0: value, index }) => {
    const range = new Range();
    range.setStart(text, index);
    range.setEnd(text, index + value.length);
    return range.getClientRects().length > 1;
  }).map(([value]) => value))`;

/** The values that are not displayed, or have neither a visible heading nor a label. A row's name needs no label. */
export const HIDDEN_VALUES = `[...document.querySelectorAll("td")].filter((cell) => {
  if (["", "-"].includes(cell.textContent)) return false;
  const heading = cell.closest("table").tHead.rows[0].cells[cell.cellIndex];
  const label = getComputedStyle(cell, "::before").content;
  const isLabeled = heading.checkVisibility() || label.includes(heading.textContent);
  return !cell.checkVisibility() || (cell.cellIndex > 0 && !isLabeled);
}).map((cell) => cell.textContent)`;
