/** The frames of test/golden as inputs. */
import { type GoldenFrame, goldenFrames } from "../../support/golden-frames.ts";

/** The golden frame bodies for the given decoders. */
export function goldenBodies(by: readonly GoldenFrame["by"][]): [Buffer, ...Buffer[]] {
  const frames = goldenFrames().filter((each) => by.includes(each.by));
  const [first, ...rest] = frames.map(({ body }) => Buffer.from(body));
  if (first === undefined) throw new Error("no golden frames found");
  return [first, ...rest];
}
