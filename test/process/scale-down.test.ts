/**
 * Terminates all sidecars but one simultaneously, as `kubectl scale` does. The remaining pod must become the leader.
 */
import { expect, it } from "vitest";
import { startGroup } from "../support/process-test.ts";

it.each([1, 2, 3])(
  "the remaining pod leads after scaling from five pods to one simultaneously (round %i)",
  async () => {
    const group = await startGroup({ size: 5, env: { TENURE_SIGTERM: "handover" } });
    const holder = await group.untilAgreed();
    const [first = holder, ...others] = group.members;
    for (const member of others) member.kill("SIGTERM");
    expect(await Promise.all(others.map(({ exited }) => exited))).toEqual(
      others.map(() => ({ code: 0, signal: null })),
    );
    expect((await group.holder()).name).toBe(first.name);
  },
);
