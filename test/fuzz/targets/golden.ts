/** The frames of test/compat/golden as inputs. */
import { type GoldenFrame, goldenFrames } from "../../support/golden-frames.ts";

/** The bodies that these decoders read. */
export function goldenBodies(by: readonly GoldenFrame["by"][]): [Buffer, ...Buffer[]] {
  const frames = goldenFrames().filter((each) => by.includes(each.by));
  const [first, ...rest] = frames.map(({ body }) => Buffer.from(body));
  if (first === undefined) throw new Error("there are golden frames");
  return [first, ...rest];
}
