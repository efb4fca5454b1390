/**
 * Fans events out to several observers. An exception from one observer never reaches the node; the other observers
 * receive it as a `fault` event.
 */
import { messageOf } from "../../base/errors.ts";
import type { NodeEvent, Observer } from "../../ports/observer.ts";

export function combineObservers(observers: readonly Observer[]): Observer {
  const notify = (observer: Observer, event: NodeEvent): string | null => {
    try {
      observer.observe(event);
      return null;
    } catch (error) {
      return messageOf(error);
    }
  };

  return {
    observe(event) {
      observers.forEach((observer) => {
        const message = notify(observer, event);
        if (message === null) return;
        const fault: NodeEvent = { kind: "fault", code: "internal", where: `observer of ${event.kind}`, message };
        for (const other of observers) if (other !== observer) notify(other, fault);
      });
    },
  };
}
