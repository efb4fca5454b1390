/**
 * Bundles src/main.ts into dist/main.js, and src/make-certificates.ts likewise: `npm run build`, or `--if-stale` to
 * build only what is older than its sources, silently. Where Go is installed, builds tenure-run and tenure, too.
 *
 * Why a bundle: it starts sooner than the same files in node_modules, and an image needs nothing else. Why CommonJS: on
 * Node 24, the sidecar gives its first answer 40 ms sooner and takes 5 MiB less than as an ES module, since a package's
 * code runs only when it is asked for. Why names and lines stay: they cost 0.4 MiB and make a stack trace from a user
 * readable without the source map.
 *
 * Dist/ is complete. Each file is replaced by a rename, so a process that starts meanwhile never reads half a file.
 */
import { spawnSync } from "node:child_process";
import { build } from "esbuild";
import type { BuildOptions, Plugin } from "esbuild";
import { readdirSync, statSync } from "node:fs";
import { chmod, mkdir, readFile, rename, utimes, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { licensesOf, materialsOf, packagesIn } from "./licenses.ts";
import { buildStatusPage } from "./page.ts";

const ROOT = dirname(import.meta.dirname);

export interface BundleOptions {
  /** Absolute paths. Each becomes a program of its own, with the name of the file; one of them is main.ts. */
  readonly entries: readonly string[];
  /** The directory of main.js and what belongs to it; made when missing. */
  readonly outDirectory: string;
  /** What `--version` says. */
  readonly version: string;
}

/** Imports of the Kubernetes client that in-cluster use never calls: API classes, proxies, cloud logins, kubeconfig. */
const UNUSED_KUBERNETES_IMPORTS: ReadonlySet<string> = new Set([
  "./gen/index.js",
  "./middleware.js",
  "hpagent",
  "js-yaml",
  "jsonpath-plus",
  "openid-client",
  "rfc4648",
  "socks",
  "socks-proxy-agent",
  "undici",
]);

/**
 * Bundles only the part of the Kubernetes client that a pod needs; the rest would use 24 MiB in every pod. An omitted
 * module throws if it is called. All other packages are bundled unmodified.
 */
const KUBE_CONFIG_ONLY: Plugin = {
  name: "kube-config-only",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^/ }, ({ path, importer }) =>
      importer.includes("/node_modules/@kubernetes/client-node/") && UNUSED_KUBERNETES_IMPORTS.has(path)
        ? { path, namespace: "omitted" }
        : null,
    );
    onLoad({ filter: /^/, namespace: "omitted" }, ({ path }) => ({
      contents: `module.exports = () => { throw new Error(${JSON.stringify(`${path} is not bundled`)}); };`,
    }));
  },
};

function optionsFor(entryPoints: readonly string[], outdir: string, version: string) {
  return {
    entryPoints: [...entryPoints],
    outdir,
    absWorkingDir: ROOT,
    nodePaths: [join(ROOT, "node_modules")],
    bundle: true,
    platform: "node",
    target: "node24",
    format: "cjs",
    banner: { js: "#!/usr/bin/env node" },
    plugins: [KUBE_CONFIG_ONLY],
    minifySyntax: true,
    sourcemap: "linked",
    sourcesContent: false,
    legalComments: "none",
    define: { TENURE_VERSION: JSON.stringify(version) },
    metafile: true,
    write: false,
    logLevel: "silent",
  } as const satisfies BuildOptions;
}

async function replace(path: string, contents: string | Uint8Array): Promise<void> {
  const temporary = `${path}.${process.pid}.tmp`;
  await writeFile(temporary, contents);
  await rename(temporary, path);
}

/** Writes the bundle. Rejects with what esbuild has to say. */
export async function bundle({ entries, outDirectory, version }: BundleOptions): Promise<void> {
  const started = new Date();
  const { warnings, outputFiles, metafile } = await build(optionsFor(entries, outDirectory, version));
  // A warning of the bundler (an `import.meta` in CommonJS, a duplicate key) is a fault that shows at run time only.
  if (warnings.length > 0) throw new Error(warnings.map((warning) => warning.text).join("\n"));
  const packages = await packagesIn(metafile, ROOT);
  await mkdir(outDirectory, { recursive: true });
  const write = (name: string, contents: string | Uint8Array): Promise<void> =>
    replace(join(outDirectory, name), contents);
  // The package.json first: without it, the CommonJS below would be taken for ES modules.
  await write("package.json", `${JSON.stringify({ name: "tenure", version, type: "commonjs" })}\n`);
  await write("LICENSES.txt", await licensesOf(packages, ROOT));
  await write("sbom.cdx.json", materialsOf(packages, version));
  await write("status.html", await buildStatusPage());
  // main.js last: it is what others look at to see whether the bundle is fresh.
  const main = join(outDirectory, "main.js");
  for (const { path, contents } of outputFiles.toSorted((a, b) => Number(a.path === main) - Number(b.path === main))) {
    await replace(path, contents);
  }
  await chmod(main, 0o755);
  // As old as what it was made from: a source that changed during the build is newer.
  await utimes(main, started, started);
}

/** What a bundle is made from, apart from src/. */
const INGREDIENTS = [
  "package.json",
  "package-lock.json",
  "tsconfig.json",
  "scripts/build.ts",
  "scripts/licenses.ts",
  "scripts/page.ts",
];

/** Whether dist/main.js of the project at `root` is missing, or older than anything that it is made from. */
export function isStale(root: string = ROOT): boolean {
  return isOlder(root, "dist/main.js", "src", INGREDIENTS);
}

function isOlder(root: string, built: string, directory: string, ingredients: readonly string[] = []): boolean {
  const modifiedMs = (path: string): number => statSync(join(root, path), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const builtMs = modifiedMs(built);
  const sources = readdirSync(join(root, directory), { recursive: true, encoding: "utf8" });
  // A directory changes when a file is added to it or taken away.
  const paths = [directory, ...sources.map((name) => join(directory, name)), ...ingredients];
  return builtMs === 0 || paths.some((path) => modifiedMs(path) > builtMs);
}

/** Builds dist/tenure-run and dist/tenure as the Dockerfile does. Returns why it could not, or null. */
function buildTenureRun(): string | null {
  const { status, stderr, error } = spawnSync(
    "go",
    ["build", "-trimpath", "-ldflags=-s -w", "-o", `${join(ROOT, "dist")}/`, "./cmd/..."],
    {
      cwd: join(ROOT, "clients", "go"),
      env: { ...process.env, CGO_ENABLED: "0", GOFLAGS: "-buildvcs=false" },
      encoding: "utf8",
    },
  );
  return status === 0 ? null : (error?.message ?? stderr.trim());
}

/** Builds dist/ from src/main.ts, with the version of package.json. */
export async function buildDist(): Promise<void> {
  const manifest: unknown = JSON.parse(await readFile(join(ROOT, "package.json"), "utf8"));
  const named = typeof manifest === "object" && manifest !== null && "version" in manifest ? manifest.version : null;
  if (typeof named !== "string") throw new Error("package.json has no version");
  const entries = ["main.ts", "make-certificates.ts"].map((name) => join(ROOT, "src", name));
  await bundle({ entries, outDirectory: join(ROOT, "dist"), version: named });
}

async function run(args: readonly string[]): Promise<void> {
  if (args.includes("--if-stale")) {
    if (isStale()) await buildDist();
    if (isOlder(ROOT, "dist/tenure-run", "clients/go")) buildTenureRun();
    return;
  }
  const startedMs = performance.now();
  await buildDist();
  const trouble = buildTenureRun();
  if (trouble !== null) console.log(`dist/tenure-run could not be built, and the rest needs none: ${trouble}`);
  for (const name of readdirSync(join(ROOT, "dist"))) {
    console.log(`dist/${name}  ${Math.ceil(statSync(join(ROOT, "dist", name)).size / 1024)} KiB`);
  }
  console.log(`built in ${Math.round(performance.now() - startedMs)} ms`);
}

if (import.meta.main) {
  try {
    await run(process.argv.slice(2));
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    process.exitCode = 1;
  }
}
