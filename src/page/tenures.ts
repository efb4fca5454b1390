/** Past holders on one time line. The log has no times, so there is a bar only for what this pod saw itself. */
import { formatElapsed } from "../cli/format.ts";
import type { HistoryResponse } from "../ports/application.ts";
import { element } from "./dom.ts";

const SHOWN = 16;

/** @param passedMs since the answer */
export function tenureRows({ tenures }: HistoryResponse, isHeld: boolean, passedMs: number): readonly HTMLElement[] {
  const shown = tenures.slice(0, SHOWN);
  const oldest = shown.findLast(({ firstSeenMs }) => firstSeenMs !== null);
  const wholeMs = Math.max(1, (oldest?.firstSeenMs ?? 0) + passedMs);
  return shown.map((tenure) => {
    const { name, token, end, firstSeenMs, lastSeenMs } = tenure;
    const isNow = isHeld && end === "current";
    const how = end === "released" ? "handed over" : "ended";
    const endMs = isNow ? 0 : (lastSeenMs ?? 0) + passedMs;
    const heldMs = (firstSeenMs ?? 0) + passedMs - endMs;
    const bar = element("i");
    bar.style.width = `${((100 * heldMs) / wholeMs).toFixed(1)}%`;
    bar.style.right = `${((100 * endMs) / wholeMs).toFixed(1)}%`;
    const isSeen = firstSeenMs !== null;
    const cells = [
      name,
      isNow ? `holds for ${formatElapsed(heldMs)}` : isSeen ? `${how} after ${formatElapsed(heldMs)}` : how,
      // Nobody here knows when the oldest began.
      isSeen ? element("em", tenure === oldest ? "open" : "", bar) : "not seen by this pod",
      String(token),
    ];
    return element("tr", isNow ? "current" : "", ...cells.map((cell) => element("td", "", cell)));
  });
}
