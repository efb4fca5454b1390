import { describe, expect, it } from "vitest";
import { combineObservers } from "../../../../src/adapters/ops/combine.ts";
import type { NodeEvent } from "../../../../src/ports/observer.ts";

describe("combineObservers", () => {
  it("passes each event to every observer", () => {
    const seen: string[] = [];
    const named = (name: string) => ({ observe: (event: NodeEvent) => void seen.push(`${name} ${event.kind}`) });
    combineObservers([named("a"), named("b")]).observe({ kind: "stopped" });
    expect(seen).toEqual(["a stopped", "b stopped"]);
  });

  it("catches an observer's exception and reports it to the other observers", () => {
    const seen: NodeEvent[] = [];
    const broken = {
      observe() {
        throw new Error("boom");
      },
    };
    const working = { observe: (event: NodeEvent) => void seen.push(event) };
    combineObservers([broken, working, broken]).observe({ kind: "stopped" });
    const fault = { kind: "fault", code: "internal", where: "observer of stopped", message: "boom" };
    expect(seen).toEqual([fault, { kind: "stopped" }, fault]);
  });
});
