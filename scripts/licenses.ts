/**
 * Lists the packages in a bundle, to produce dist/LICENSES.txt and the software bill of materials dist/sbom.cdx.json.
 * Packages that are used only for building or testing appear in neither file.
 *
 * The Dockerfile runs `node scripts/licenses.ts DIST RUNTIME TOOLCHAIN`, which adds the other contents of the image.
 */
import type { Metafile } from "esbuild";
import { existsSync, readdirSync } from "node:fs";
import { appendFile, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";

const PACKAGE = /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/u;
const LICENSE_FILE = /^(?:licen[cs]e|copying)(?:\.(?:md|txt))?$/iu;
const RULER = "-".repeat(100);
/** The directories in which an image can have Node.js, as bin/node. */
const NODE_PREFIXES = ["nodejs", "usr/local", "usr"];
const GO_PROGRAMS = ["tenure", "tenure-run"];

interface Package {
  readonly directory: string;
  readonly name: string;
  readonly version: string;
  readonly license: string;
}

/** Returns the packages that contribute at least one byte to the bundle. */
export async function packagesIn(metafile: Metafile, root: string): Promise<readonly Package[]> {
  const found = new Set<string>();
  for (const output of Object.values(metafile.outputs)) {
    for (const [path, { bytesInOutput }] of Object.entries(output.inputs)) {
      const directory = PACKAGE.exec(path)?.[0];
      if (directory !== undefined && bytesInOutput > 0) found.add(directory);
    }
  }
  return Promise.all([...found].toSorted().map((directory) => readPackage(join(root, directory))));
}

async function readPackage(directory: string): Promise<Package> {
  const manifest: unknown = JSON.parse(await readFile(join(directory, "package.json"), "utf8"));
  const field = (name: string): string => {
    const value: unknown = typeof manifest === "object" && manifest !== null ? Reflect.get(manifest, name) : undefined;
    if (typeof value !== "string") throw new Error(`${directory}/package.json has no ${name}`);
    return value;
  };
  return { directory, name: field("name"), version: field("version"), license: field("license") };
}

async function sectionOf({ directory, name, version, license }: Package): Promise<string> {
  const file = readdirSync(directory).find((entry) => LICENSE_FILE.test(entry));
  const text = file === undefined ? "" : `\n${(await readFile(join(directory, file), "utf8")).trim()}\n`;
  return `${name} ${version} (${license})\n${text}`;
}

/** The text of LICENSES.txt for a bundle of the project at `root`. */
export async function licensesOf(packages: readonly Package[], root: string): Promise<string> {
  const sections = await Promise.all(packages.map(sectionOf));
  const own = await readFile(join(root, "LICENSE"), "utf8");
  const head = `tenure (Apache-2.0)\n\n${own.trim()}\n\nThis bundle also contains the following packages.\n`;
  return [head, ...sections].join(`\n${RULER}\n`);
}

function componentOf(type: string, { name, version, license }: Omit<Package, "directory">, purl: string): object {
  return { type, "bom-ref": purl, name, version, licenses: [{ expression: license }], purl };
}

/** Returns the bill of materials as CycloneDX JSON. */
export function materialsOf(packages: readonly Package[], version: string): string {
  const component = (type: string, one: Omit<Package, "directory">): object =>
    componentOf(type, one, `pkg:npm/${one.name.replace("@", "%40")}@${one.version}`);
  const document = {
    bomFormat: "CycloneDX",
    specVersion: "1.6",
    version: 1,
    metadata: { component: component("application", { name: "tenure", version, license: "Apache-2.0" }) },
    components: packages.map((one) => component("library", one)),
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}

/** Reads the version from the program's bytes, because the image may be for another architecture. */
async function nodeIn(image: string): Promise<Package> {
  const prefix = NODE_PREFIXES.map((path) => join(image, path)).find((path) => existsSync(join(path, "bin", "node")));
  const program = prefix === undefined ? "" : await readFile(join(prefix, "bin", "node"), "latin1");
  const version = /node\.js\/v(\d+\.\d+\.\d+)/u.exec(program)?.[1] ?? "unknown";
  if (version === "unknown") console.warn("the bill of materials lacks the version of the runtime image's Node.js");
  // An image may omit the license. The Node.js of the build image, which runs this script, has the same major version.
  const own = dirname(dirname(process.execPath));
  const directory = [prefix ?? own, own].find((path) => existsSync(join(path, "LICENSE")));
  if (directory === undefined) console.warn("the license notices lack the text of Node.js, which neither image has");
  return { directory: directory ?? image, name: "node", version, license: "MIT" };
}

/** @param toolchain a directory with the VERSION and LICENSE of the Go release that compiled the programs */
async function addImageContents(dist: string, image: string, toolchain: string): Promise<void> {
  const node = await nodeIn(image);
  const [goVersion = "unknown"] = /[\d.]+/u.exec(await readFile(join(toolchain, "VERSION"), "utf8")) ?? [];
  const go = { directory: toolchain, name: "stdlib", version: goVersion, license: "BSD-3-Clause" };
  const sections = [
    `The image also contains Node.js.\n\n${await sectionOf(node)}`,
    `The programs ${GO_PROGRAMS.join(" and ")} contain the Go runtime and standard library.\n\n${await sectionOf(go)}`,
  ];
  await appendFile(join(dist, "LICENSES.txt"), ["", ...sections].join(`\n${RULER}\n`));
  const path = join(dist, "sbom.cdx.json");
  // The cast is safe because `materialsOf` wrote the file.
  const document = JSON.parse(await readFile(path, "utf8")) as {
    readonly metadata: { readonly component: { readonly version: string } };
    readonly components: object[];
  };
  const { version } = document.metadata.component;
  document.components.push(
    componentOf("platform", node, `pkg:generic/node@${node.version}`),
    componentOf("library", go, `pkg:golang/stdlib@${go.version}`),
    ...GO_PROGRAMS.map((name) =>
      componentOf("application", { name, version, license: "Apache-2.0" }, `pkg:generic/${name}@${version}`),
    ),
  );
  await writeFile(path, `${JSON.stringify(document, null, 2)}\n`);
}

if (import.meta.main) {
  const [dist = "", image = "", toolchain = ""] = process.argv.slice(2);
  await addImageContents(dist, image, toolchain);
}
