/** The offsets of named time zones. Many builds of Node.js 26, and some browsers, lack `Temporal`. */
import { setNewest } from "./bounded-map.ts";

const DAY_MS = 86_400_000;
/** More than there are zones. Their names can differ in case. */
const MAX_FORMATS = 1_024;

/** By time zone. Creating a format takes far longer than using one. */
const formats = new Map<string, Intl.DateTimeFormat>();

/** How far the zone's clocks are ahead of UTC at this time. Throws a `RangeError` for an unknown zone. */
export function offsetMsAt(unixMs: number, timeZone: string): number {
  if (timeZone === "UTC") return 0;
  const format = formats.get(timeZone) ?? new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" });
  setNewest(formats, timeZone, format, MAX_FORMATS);
  const [, sign, hours = 0, minutes = 0] = /([+-])(\d\d):(\d\d)/u.exec(format.format(unixMs)) ?? [];
  return (sign === "-" ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes));
}

/**
 * Returns the first time at which the zone's clocks have reached a reading. If they skip it, that is the time of the
 * jump.
 *
 * @param localMs the reading, as if it were a time in UTC
 */
export function timeOfReading(localMs: number, timeZone: string): number {
  const readingAt = (unixMs: number): number => unixMs + offsetMsAt(unixMs, timeZone);
  let late = localMs - offsetMsAt(localMs - DAY_MS, timeZone);
  if (readingAt(late) === localMs) return late;
  let early = localMs - offsetMsAt(localMs + DAY_MS, timeZone);
  if (readingAt(early) === localMs) return early;

  while (late - early > 1) {
    const middle = Math.floor((early + late) / 2);
    if (readingAt(middle) < localMs) early = middle;
    else late = middle;
  }
  return late;
}

/** Formats a time to the second, with the zone's offset, as in `2027-01-05T02:30:00+01:00`. */
export function formatInZone(unixMs: number, timeZone: string): string {
  const offsetMs = offsetMsAt(unixMs, timeZone);
  const offset = `${offsetMs < 0 ? "-" : "+"}${new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)}`;
  return new Date(unixMs + offsetMs).toISOString().replace(/\.\d+Z$/u, offsetMs === 0 ? "Z" : offset);
}
