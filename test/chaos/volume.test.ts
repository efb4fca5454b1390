/** Tests a power loss beside other tests, whose containers copy the machine's mounts. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { missingCapabilities } from "./capabilities.ts";
import { cleanUp } from "./cleanup.ts";
import { Volume } from "./volume.ts";

const RUN_NAME = "tcvolume";

it("recovers from a power loss while another mount namespace has a copy of the volume", async (context) => {
  const reason = missingCapabilities(RUN_NAME, true).get("loop");
  context.skip(reason !== undefined, reason);
  const { path } = await createTemporaryDirectory();
  onTestFinished(() => cleanUp(RUN_NAME, path));
  const volume = await Volume.loop(join(path, "volume"), join(path, "image"));
  const container = spawn("unshare", ["--mount", "sh", "-c", "echo up; exec cat"]);
  onTestFinished(() => void container.kill("SIGKILL"));
  await once(container.stdout, "data");

  await volume.powerOff();
  expect(await volume.powerOn()).toBe(true);
});
