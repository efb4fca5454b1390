/**
 * The occurrences of a cron expression in a time zone. As in cron, an expression with `*` or a step in its minute or
 * hour follows the elapsed time. In any other, a time that the clocks skip is due right after the jump, and one that
 * they repeat is due once.
 */
import { crc32 } from "node:zlib";
import { Cron } from "croner";
import { invalidParameter } from "../../adapters/api/request.ts";

export interface Calendar {
  /** A hash of the expression and the zone, by which a record shows whether the schedule has changed. */
  readonly id: number;
  /** Returns the first occurrence after the given time. The result must not depend on any earlier call. */
  readonly next: (afterMs: number) => number;
}

/** Without `sloppyRanges`, croner rejects the `0/15` of a CronJob. Its default rule drops `30 2,14` in spring. */
const DIALECT = { mode: "5-part", sloppyRanges: true, fixedTimeRule: "no-wildcard" } as const;

export function calendarOf(cron: string, timeZone: string): Calendar {
  const isUtc = /^(?:Etc\/)?UTC$/iu.test(timeZone);
  // Intl also accepts abbreviations, and reads BST as Bangladesh.
  if (!isUtc && !timeZone.includes("/")) throw invalidParameter("timeZone", timeZone, "UTC, or a name like Asia/Tokyo");
  // A named zone loads the tables of Intl, which cost memory.
  const zone = isUtc ? { utcOffset: 0 } : { timezone: timeZone };
  const id = crc32([...cron.trim().split(/\s+/u), isUtc ? "UTC" : timeZone].join(" ").toLowerCase());
  try {
    // croner reads a text with a colon as a single date.
    const pattern = new Cron(cron.includes(":") ? "" : cron, { ...zone, ...DIALECT });
    const next = (afterMs: number): number => pattern.nextRun(new Date(afterMs))?.getTime() ?? Infinity;
    if (next(0) < Infinity) return { id, next };
  } catch {
    // The same message serves for a date that never comes.
  }
  const expected = 'five fields and a time zone, such as "30 2 * * MON-FRI" in Europe/Berlin';
  throw invalidParameter("schedule", `${cron} in ${timeZone}`, expected);
}
