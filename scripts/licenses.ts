/**
 * Lists the packages in a bundle, to produce dist/LICENSES.txt and the software bill of materials dist/sbom.cdx.json.
 * Packages that are used only for building or testing appear in neither file.
 */
import type { Metafile } from "esbuild";
import { readdirSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";

const PACKAGE = /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/u;
const LICENSE_FILE = /^(?:licen[cs]e|copying)(?:\.(?:md|txt))?$/iu;
const RULER = "-".repeat(100);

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

/** Returns the bill of materials as CycloneDX JSON. */
export function materialsOf(packages: readonly Package[], version: string): string {
  const component = (type: string, one: Omit<Package, "directory">): object => {
    const purl = `pkg:npm/${one.name.replace("@", "%40")}@${one.version}`;
    const licenses = [{ expression: one.license }];
    return { type, "bom-ref": purl, name: one.name, version: one.version, licenses, purl };
  };
  const document = {
    bomFormat: "CycloneDX",
    specVersion: "1.6",
    version: 1,
    metadata: { component: component("application", { name: "tenure", version, license: "Apache-2.0" }) },
    components: packages.map((one) => component("library", one)),
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}
