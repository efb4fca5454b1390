/** Tests the verdict on faults without effect, with scripted outcomes for the extra injections. */
import { describe, expect, it } from "vitest";
import { extraFaults, ineffectiveKinds, MAX_EXTRA_ATTEMPTS, MIN_INJECTIONS, undecidedKinds } from "./effects.ts";
import type { FaultKind } from "./kinds.ts";
import type { PlannedFault } from "./schedule.ts";

type Outcome = "effect" | "no effect" | "missed";

/** Ends a campaign in which `kill` had an effect, and `starve` was attempted once. */
function finish(first: Outcome, outcomeOf: (fault: PlannedFault, attempt: number) => Outcome) {
  const faults: { kind: FaultKind; proof: string | null }[] = [{ kind: "kill", proof: "killed" }];
  const missed = new Set<FaultKind>();
  const record = (kind: FaultKind, outcome: Outcome): void => {
    if (outcome === "missed") missed.add(kind);
    else faults.push({ kind, proof: outcome === "effect" ? "throttled" : null });
  };
  record("starve", first);
  let attempts = 0;
  for (const fault of extraFaults(() => undecidedKinds(faults, missed), 1_000)) {
    attempts += 1;
    record(fault.kind, outcomeOf(fault, attempts));
  }
  return { attempts, failed: ineffectiveKinds(faults), undecided: undecidedKinds(faults, missed) };
}

describe("a kind of fault", () => {
  it("is not injected again once it has had an effect", () => {
    expect(finish("effect", () => "no effect")).toEqual({ attempts: 0, failed: [], undecided: [] });
  });

  it.each(["no effect", "missed"] as const)("passes if a later injection has an effect (first: %s)", (first) => {
    const result = finish(first, (_, attempt) => (attempt < 3 ? "no effect" : "effect"));
    expect(result).toEqual({ attempts: 3, failed: [], undecided: [] });
  });

  it.each([true, false])("passes if its effect depends on whether the target is the holder (%s)", (needsHolder) => {
    const result = finish("no effect", ({ target }) =>
      (target === "holder") === needsHolder ? "effect" : "no effect",
    );
    expect(result).toMatchObject({ failed: [], undecided: [] });
  });

  it("fails if it never has an effect, even if the schedule injected it only once", () => {
    const result = finish("no effect", () => "no effect");
    expect(result).toEqual({ attempts: MIN_INJECTIONS - 1, failed: ["starve"], undecided: [] });
  });

  it("fails if it never has an effect, even if every other attempt finds no target", () => {
    const result = finish("missed", (_, attempt) => (attempt % 2 === 0 ? "no effect" : "missed"));
    expect(result.failed).toEqual(["starve"]);
  });

  it("stays undecided if it cannot be injected again", () => {
    const result = finish("no effect", () => "missed");
    expect(result).toEqual({ attempts: MAX_EXTRA_ATTEMPTS, failed: [], undecided: ["starve"] });
  });

  it("does not fail a campaign that is interrupted after one injection without effect", () => {
    expect(ineffectiveKinds([{ kind: "starve", proof: null }])).toEqual([]);
  });

  it("passes with one effect among many injections", () => {
    const faults = Array.from({ length: 20 }, (_, at) => ({
      kind: "starve" as const,
      proof: at === 7 ? "seen" : null,
    }));
    expect([ineffectiveKinds(faults), undecidedKinds(faults, ["starve"])]).toEqual([[], []]);
  });
});
