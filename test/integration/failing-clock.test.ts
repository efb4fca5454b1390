/** A node must be able to report a clock failure without reading the clock. */
import { expect, it, vi } from "vitest";
import { TenureError } from "../../src/base/errors.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";

it("reports a clock that went backwards as the fatal error", async () => {
  const world = await NodeWorld.formed(1);
  const node = world.node(0);
  const error = new TenureError("clock_backwards", "by 3 ms");
  const broken = vi.spyOn(node.options.clock, "now").mockImplementation(() => {
    throw error;
  });
  node.fail(error);
  broken.mockRestore();
  await expect(world.run(1)).rejects.toMatchObject({ cause: error });
});
