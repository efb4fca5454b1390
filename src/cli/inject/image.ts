/** Reads an image's configuration with a tool that is installed, so that the user's registry credentials apply. */
import { spawnSync } from "node:child_process";
import * as v from "valibot";
import { systemCodeOf } from "../../base/errors.ts";
import type { Environment } from "../../config/environment.ts";

/** The configuration is a few small requests. This limit ends the wait for a registry that does not respond. */
const TOOL_TIMEOUT_MS = 60_000;

const words = v.nullish(v.array(v.string()), []);
const Output = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({ config: v.object({ Entrypoint: words, Cmd: words, StopSignal: v.nullish(v.string(), "") }) }),
);

export type ImageConfig = v.InferOutput<typeof Output>["config"];

/** Returns the configuration, or the reason why it is unavailable. */
export function inspectImage(image: string, env: Environment): ImageConfig | string {
  if (!/^\w\S*$/u.test(image)) return `"${image}" is not an image reference`;

  const tools = {
    // skopeo rejects a reference that has both a tag and a digest, and defaults to the operating system of this host.
    skopeo: ["--override-os=linux", "inspect", "--config", `docker://${image.replace(/:[^:/@]+@/u, "@")}`],
    crane: ["config", image],
    docker: ["image", "inspect", '--format={"config":{{json .Config}}}', image],
  };

  const failures: string[] = [];
  for (const [tool, args] of Object.entries(tools)) {
    const { status, stdout, stderr, error } = spawnSync(tool, args, {
      env,
      encoding: "utf8",
      timeout: TOOL_TIMEOUT_MS,
    });
    if (systemCodeOf(error) === "ENOENT") continue;

    const result = v.safeParse(Output, stdout);
    if (status === 0 && result.success) return result.output.config;
    const reason = error?.message ?? (stderr.trim().split("\n").at(-1) || "unexpected output");
    failures.push(`${tool}: ${reason}${tool === "docker" ? "; docker reads only images that it has pulled" : ""}`);
  }

  return failures.length === 0 ? "none of skopeo, crane and docker is installed" : failures.join("; ");
}
