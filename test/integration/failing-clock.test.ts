/** A node whose clock is at fault says so, although it cannot read it any more. */
import { expect, it, vi } from "vitest";
import { TenureError } from "../../src/base/errors.ts";
import { NodeWorld } from "../simulation/node-world.ts";

it("a clock that went backwards is told as the reason of the end", async () => {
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
