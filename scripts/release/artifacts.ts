/**
 * `npm run release`: builds every artifact of the current commit into dist/release, for .github/scripts/publish.sh.
 * It needs Docker with Buildx, Go, Helm, Maven and Python, but no credentials, and it uploads nothing.
 *
 * - image/ is an OCI layout, and charts/ has the packaged charts.
 * - files/ has the packages and the other files of the GitHub release, with their checksums.
 * - names.json identifies the release, and the release notes are beside it.
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, delimiter, join } from "node:path";
import { messageOf } from "../../src/base/errors.ts";
import { installPython, pythonWith } from "../python.ts";
import { buildDist } from "../build.ts";
import { pathOf, toolSkipReason } from "../tools.ts";
import { baseImagesIn } from "./base-images.ts";
import { type Names, readNames, ROOT } from "./names.ts";

const OUT = join(ROOT, "dist", "release");
const FILES = join(OUT, "files");
const STAGING = join(OUT, "staging");
export const PYTHON_BUILDER = ["build==1.6.1", "setuptools==84.2.1"];
const ARCHITECTURES = ["amd64", "arm64"];
const KUBECTL_PLUGIN = "clients/kubectl/kubectl-tenure";
/** The fields of package.json that only a clone needs. The command's bundle contains its dependencies. */
const DEVELOPMENT_FIELDS = new Set(["private", "scripts", "allowScripts", "dependencies", "devDependencies"]);

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");

function run(cwd: string, program: string, ...args: readonly string[]): string {
  const env = { ...process.env, PATH: [join(ROOT, "node_modules", ".bin"), process.env["PATH"]].join(delimiter) };
  const { status, error, stdout, stderr } = spawnSync(program, args, {
    cwd,
    env,
    encoding: "utf8",
    maxBuffer: 2 ** 28,
  });
  if (status !== 0) throw new Error(`${program} ${args.join(" ")}: ${error?.message ?? stdout + stderr}`);
  return stdout;
}

/** Returns the text of the version's section, or nothing unless its heading has a date. */
function notesOf(changelog: string, version: string): string {
  const section = changelog.split(/^## /mu).find((text) => text.startsWith(`${version} - `)) ?? "";
  return /^\S+ - \d{4}-\d\d-\d\d\n([^]*)/u.exec(section)?.[1]?.trim() ?? "";
}

/** Lists the reasons why the checkout cannot be released. */
function problemsOf({ repository, version }: Names): readonly string[] {
  const unpinned = baseImagesIn(read("Dockerfile")).filter(({ digest }) => digest === null);
  return [
    repository === null ? "no owner is set: run `npm run set-owner -- OWNER`" : null,
    ...unpinned.map(({ name }) => `the base image ${name} has no digest: run \`npm run base-images -- --write\``),
    notesOf(read("CHANGELOG.md"), version) === ""
      ? `CHANGELOG.md has no entries under the heading "## ${version} - YYYY-MM-DD": run \`npm run record\``
      : null,
    // Go users get the commit itself, so the other artifacts must match it.
    run(ROOT, "git", "status", "--porcelain") === "" ? null : "there are uncommitted changes: commit or remove them",
    toolSkipReason("helm"),
  ].filter((problem) => problem !== null);
}

function buildImage({ version }: Names, revision: string): void {
  const platforms = ARCHITECTURES.map((architecture) => `linux/${architecture}`).join(",");
  const options = [`--platform=${platforms}`, "--sbom=true", "--provenance=mode=max"];
  const labels = [`--build-arg=VERSION=${version}`, `--build-arg=REVISION=${revision}`];
  run(ROOT, "docker", "buildx", "build", ...options, ...labels, `--output=type=oci,tar=false,dest=${OUT}/image`, ".");
}

function packCharts({ charts }: Names): void {
  run(join(ROOT, "charts"), pathOf("helm"), "package", `--destination=${OUT}/charts`, ...charts);
}

async function packCommand(): Promise<void> {
  await buildDist();
  const directory = join(STAGING, "command");
  const manifest = JSON.parse(read("package.json")) as { readonly bin: object; readonly files: readonly string[] };
  const files = [...manifest.files, KUBECTL_PLUGIN];
  for (const path of globSync([...files, "LICENSE", "README.md"], { cwd: ROOT })) {
    cpSync(join(ROOT, path), join(directory, path), { recursive: true });
  }
  const fields = Object.fromEntries(Object.entries(manifest).filter(([name]) => !DEVELOPMENT_FIELDS.has(name)));
  const bin = { ...manifest.bin, [basename(KUBECTL_PLUGIN)]: KUBECTL_PLUGIN };
  writeFileSync(join(directory, "package.json"), `${JSON.stringify({ ...fields, bin, files }, null, 2)}\n`);
  run(directory, "npm", "pack", `--pack-destination=${FILES}`);
}

/** Builds tenure-run with the options of the Dockerfile. Its only dependency is Go's standard library. */
function packTenureRun(): void {
  const [directory, source] = [join(STAGING, "tenure-run"), join(ROOT, "clients/go")];
  const [goRoot = "", goVersion = ""] = run(source, "go", "env", "GOROOT", "GOVERSION").split("\n");
  const notices = [
    `tenure-run (Apache-2.0)\n\n${read("LICENSE")}`,
    `tenure-run contains the runtime and standard library of ${goVersion} (BSD-3-Clause).\n`,
    readFileSync(join(goRoot, "LICENSE"), "utf8"),
  ];
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "tenure-run.LICENSES.txt"), notices.join("\n"));
  for (const architecture of ARCHITECTURES) {
    const target = ["CGO_ENABLED=0", "GOOS=linux", `GOARCH=${architecture}`];
    run(source, "env", ...target, "go", "build", "-trimpath", "-ldflags=-s -w", "-o", directory, "./cmd/tenure-run");
    const archive = `${FILES}/tenure-run-linux-${architecture}.tar.gz`;
    run(directory, "tar", "--owner=0", "--group=0", "-czf", archive, ...readdirSync(directory));
  }
}

/** Uses the format of `sha256sum`. */
function writeChecksums(): void {
  const hashOf = (name: string): string =>
    createHash("sha256")
      .update(readFileSync(join(FILES, name)))
      .digest("hex");
  const lines = readdirSync(FILES).map((name) => `${hashOf(name)}  ${name}\n`);
  writeFileSync(join(FILES, "SHA256SUMS"), lines.join(""));
}

async function packPython(): Promise<void> {
  const problem = await installPython(PYTHON_BUILDER);
  if (problem !== null) throw new Error(`the Python package ${problem}`);
  run(join(ROOT, "clients/python"), pythonWith(PYTHON_BUILDER), "-m", "build", "--no-isolation", `--outdir=${FILES}`);
}

function packTypeScript(): void {
  run(join(ROOT, "clients/typescript"), "npm", "pack", `--pack-destination=${FILES}`);
}

/** Builds the bundle for Maven Central, which also requires the sources and the Javadoc. */
function packJava({ version }: Names): void {
  const layout = join(STAGING, "maven");
  const goals = ["source-plugin:3.5.0:jar-no-fork", "javadoc-plugin:3.12.0:jar", "deploy-plugin:3.2.0:deploy"].map(
    (goal) => `org.apache.maven.plugins:maven-${goal}`,
  );
  const target = `-DaltDeploymentRepository=release::file://${layout}`;
  run(join(ROOT, "clients/java"), "mvn", "-B", "-q", "-ntp", target, "package", ...goals);
  // Central generates its own metadata.
  for (const path of globSync("**/maven-metadata.xml*", { cwd: layout })) rmSync(join(layout, path));
  run(layout, "jar", "--create", "--no-manifest", `--file=${FILES}/tenure-java-${version}.zip`, ".");
}

async function buildRelease(): Promise<void> {
  const names = readNames();
  const problems = problemsOf(names);
  if (problems.length > 0) throw new Error(["this checkout cannot be released:", ...problems].join("\n- "));
  const revision = run(ROOT, "git", "rev-parse", "HEAD").trim();
  rmSync(OUT, { recursive: true, force: true });
  mkdirSync(FILES, { recursive: true });
  const steps = { buildImage, packCharts, packCommand, packTenureRun, packPython, packTypeScript, packJava };
  for (const [name, step] of Object.entries(steps)) {
    const startedMs = performance.now();
    await step(names, revision);
    console.log(`${name}: ${((performance.now() - startedMs) / 1_000).toFixed(0)} s`);
  }
  rmSync(STAGING, { recursive: true });
  for (const path of ["sql/fence.sql", KUBECTL_PLUGIN]) cpSync(join(ROOT, path), join(FILES, basename(path)));
  writeChecksums();
  writeFileSync(join(OUT, "notes.md"), `${notesOf(read("CHANGELOG.md"), names.version)}\n`);
  // publish.sh starts by reading this file, so it cannot upload an unfinished build.
  writeFileSync(join(OUT, "names.json"), `${JSON.stringify({ ...names, revision }, null, 2)}\n`);
  console.log(`built ${names.version} in ${OUT}`);
}

if (import.meta.main) {
  try {
    await buildRelease();
  } catch (error) {
    console.error(messageOf(error));
    process.exitCode = 1;
  }
}
