/**
 * Corpus minimization. The result covers the same blocks as the original. Short inputs with a distinct outcome are also
 * kept, up to MAX_EXTRA_BYTES.
 */
import type { Coverage } from "./coverage.ts";
import type { Target } from "./target.ts";

/** Keeps the total size of all corpora small. */
const MAX_EXTRA_BYTES = 4_000;

export async function minimizeCorpus(
  target: Target,
  inputs: readonly Buffer[],
  coverage: Coverage,
): Promise<readonly Buffer[]> {
  const outcomes = new Set<string>();
  for (const seed of target.seeds) outcomes.add(await target.run(seed));
  await coverage.collect(true);
  const kept: Buffer[] = [];
  const others: { readonly input: Buffer; readonly outcome: string }[] = [];
  for (const input of [...inputs].sort((a, b) => a.length - b.length)) {
    const outcome = await target.run(input);
    if (await coverage.collect(true)) {
      outcomes.add(outcome);
      kept.push(input);
    } else others.push({ input, outcome });
  }
  let bytes = 0;
  for (const { input, outcome } of others) {
    if (outcomes.has(outcome) || bytes + input.length > MAX_EXTRA_BYTES) continue;
    outcomes.add(outcome);
    bytes += input.length;
    kept.push(input);
  }
  return kept;
}
