/**
 * Builds an image of Node-RED from its npm package, which `npm run tools -- node-red` installs. The package has the
 * same path as in the official image.
 */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { promisify } from "node:util";
import { NODE_RED } from "../../../scripts/tools.ts";
import { machine } from "./kubernetes.ts";

const run = promisify(execFile);
/** Every node unpacks the image, so it omits the large parts that the flows do not need. */
const UNUSED = ["*.map", "*.d.ts", "*.md", "editor-client/public", "npm/node_modules", "npm/docs", "npm/man"];

/** Loads the image onto every node under the given name, so that a manifest needs no changes. */
export async function loadNodeRed(name: string): Promise<void> {
  const cwd = await mkdtemp(join(tmpdir(), "tenure-node-red-"));
  try {
    const libraries = (await run("ldd", [process.execPath])).stdout.match(/\/\S+/gu) ?? [];
    const pack = (...args: readonly string[]): Promise<unknown> =>
      run("tar", ["--append", "--file=layer.tar", "--dereference", "--mode=a+rX", ...args], { cwd });
    await pack(...libraries, "/etc/ld.so.cache");
    await pack("--transform=s,.*,usr/local/bin/node,", process.execPath);
    const excluded = UNUSED.map((pattern) => `--exclude=${pattern}`);
    await pack(...excluded, "--transform=s,^,usr/src/node-red/,", `--directory=${NODE_RED}`, "node_modules");

    const digest = createHash("sha256");
    await pipeline(createReadStream(join(cwd, "layer.tar")), digest);
    const config = {
      architecture: process.arch === "x64" ? "amd64" : process.arch,
      os: "linux",
      config: { Env: ["PATH=/usr/local/bin"], WorkingDir: "/usr/src/node-red" },
      rootfs: { type: "layers", diff_ids: [`sha256:${digest.digest("hex")}`] },
    };
    const manifest = [{ Config: "config.json", RepoTags: [name], Layers: ["layer.tar"] }];
    await writeFile(join(cwd, "config.json"), JSON.stringify(config));
    await writeFile(join(cwd, "manifest.json"), JSON.stringify(manifest));
    await run("tar", ["--create", "--file=image.tar", "manifest.json", "config.json", "layer.tar"], { cwd });
    await machine("load-image", join(cwd, "image.tar"));
  } finally {
    await rm(cwd, { recursive: true });
  }
}
