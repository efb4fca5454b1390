/** The pauses of the sweep. */
import type { Library } from "./libraries.ts";
import { leaseMsOf, type Loop, type Plan } from "./trial.ts";

/** Longer than every pause that a lock must survive, plus one renewal interval. */
export const APPLICATION_TIMEOUT_MS = 7_000;

const WELL_PAST = ["deadline", 1_200] as const;
const PAST_RENEWAL_TIMEOUT = ["deadline", 4_000] as const;
const ENDS: readonly Plan["end"][] = [
  ["stop time", -60],
  ["stop time", 5],
  ["stop time", 60],
  ["deadline", -60],
  ["deadline", 5],
  ["deadline", 60],
  WELL_PAST,
];
const NAMED_CALLS = ["mutex", "job", "run"] as const;

function loopsOf(calls: readonly Loop["call"][], checks: readonly string[]): readonly Loop[] {
  return checks.flatMap((check) => calls.map((call) => ({ call, check })));
}

function rotate(loops: readonly Loop[], count: number): Plan["loops"] {
  const [first, ...others] = [...loops.slice(count % loops.length), ...loops.slice(0, count % loops.length)];
  if (first === undefined) throw new Error("a plan needs a loop");
  return [first, ...others];
}

function pastTimeout(loops: Plan["loops"]): Plan {
  const end = ["deadline", APPLICATION_TIMEOUT_MS + 2_500 - leaseMsOf(loops[0])] as const;
  return { loops, phaseMs: 0, end, threat: "a successor" };
}

/** A sidecar has one default lock, so the checks take turns. Its short lease leaves time for two rounds. */
export function leaderSweep({ checks, isContinuous }: Library): readonly Plan[] {
  const loops = loopsOf(["leader"], ["none", ...checks]);
  const ends = [...ENDS, ...ENDS, ...(isContinuous === true ? [] : [PAST_RENEWAL_TIMEOUT])];
  return ends.map((end, index) => ({ loops: [rotate(loops, index)[0]], phaseMs: (index % 3) * 110, end }));
}

/** Every call and every check undergoes every pause. The loops take turns at being the first to run afterwards. */
export function namedSweep({ checks }: Library): readonly Plan[] {
  const loops = loopsOf(NAMED_CALLS, [...checks, "none"]);
  return ENDS.map((end, index) => ({ loops: rotate(loops, index * 2 + 1), phaseMs: (index % 3) * 350, end }));
}

/** Pauses during which every lock is lost. */
export function losses({ checks }: Library): readonly Plan[] {
  const leader = { call: "leader", check: checks[0] } as const;
  const threat = "an unresponsive sidecar";
  return [
    pastTimeout([leader, ...loopsOf(NAMED_CALLS, [...checks, "none"])]),
    { loops: [leader], phaseMs: 0, end: ["deadline", -60], threat },
    {
      loops: rotate([leader, ...loopsOf(["mutex", "job"], [...checks, "none"])], 1),
      phaseMs: 0,
      end: WELL_PAST,
      threat,
    },
  ];
}

/** While renewals continue, the deadline keeps moving, so one long pause passes through every phase. */
export function hindrances({ checks }: Library): readonly Plan[] {
  const plain = loopsOf(["leader", "mutex", "job"], [checks[0]]);
  const all = rotate([...plain, ...loopsOf(["mutex", "job"], [...checks.slice(1), "none"])], 1);
  return [
    { loops: all, phaseMs: 0, end: WELL_PAST },
    // A loop that never yields renews only the lock that it checks, so each call has a trial of its own.
    ...plain.map((loop) => pastTimeout([loop])),
    { loops: all, phaseMs: 0, end: WELL_PAST, threat: "an unresponsive sidecar" },
  ];
}
