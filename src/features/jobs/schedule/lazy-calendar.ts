/** A scrape cannot wait for a module, and a sidecar loads croner for its metrics only once a job seems overdue. */
import type { CalendarLookup } from "../attention.ts";

type Load = () => Promise<{ readonly recordedCalendar: CalendarLookup }>;

/**
 * The lookup returns null until the module has loaded. If that fails, the records' next due times decide alone, because
 * a false alert is better than none. `GET /jobs` then reports the error.
 */
export function lazyCalendarLookup(load: Load = () => import("./calendar.ts")): CalendarLookup {
  let lookup: CalendarLookup = () => null;
  let loading: Promise<unknown> | null = null;
  return (record) => {
    loading ??= load().then(
      ({ recordedCalendar }) => (lookup = recordedCalendar),
      () => (lookup = () => undefined),
    );
    return lookup(record);
  };
}
