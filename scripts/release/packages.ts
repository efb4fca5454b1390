/**
 * Builds the client packages for PyPI, npm and Maven Central into dist/packages, beside a copy of the SQL fence:
 * `node scripts/release/packages.ts https://github.com/OWNER/tenure`
 *
 * Registries display each README outside the repository, so relative links are rewritten to this version at the given
 * URL. Without a URL, they become plain text.
 */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { asPublished } from "./published-page.ts";

const ROOT = dirname(fileURLToPath(new URL("../../package.json", import.meta.url)));
const PACKAGES = join(ROOT, "dist", "packages");
const LINK = /\[(?<text>[^\]]+)\]\((?<target>(?!https?:|#)[^)\s]+)\)/gu;

/** Rewrites the relative links of a page in `folder`, so that the page can be published outside the repository. */
export function rewriteLinks(folder: string, page: string, version: string, repository: string | null): string {
  return page.replaceAll(LINK, (_, text: string, target: string) => {
    if (repository === null) return text;
    return `[${text}](${new URL(target, `${repository}/blob/v${version}/${folder}/`).href})`;
  });
}

function run(cwd: string, program: string, ...args: readonly string[]): void {
  const path = [join(ROOT, "node_modules", ".bin"), process.env["PATH"]].join(delimiter);
  const { status, error, stdout, stderr } = spawnSync(program, args, {
    cwd,
    env: { ...process.env, PATH: path },
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(`${program} ${args.join(" ")}: ${error?.message ?? stdout + stderr}`);
}

/** Copies a client's sources to a build directory, and rewrites the links in its README. */
function copyOf(client: string, version: string, repository: string | null): string {
  const folder = `clients/${client}`;
  // The copy stays inside the repository, so that the compiler finds node_modules.
  const copy = join(PACKAGES, "sources", folder);
  const isSource = (path: string): boolean =>
    !/\/(?:node_modules|dist|build|target|__pycache__|[^/]+\.egg-info)$/u.test(path);
  cpSync(join(ROOT, folder), copy, { recursive: true, filter: isSource });
  const page = join(copy, "README.md");
  writeFileSync(page, rewriteLinks(folder, asPublished(readFileSync(page, "utf8")), version, repository));
  return copy;
}

function packPython(copy: string, version: string, repository: string | null): void {
  const manifest = join(copy, "pyproject.toml");
  if (repository !== null) {
    const files = `${repository}/blob/v${version}`;
    const urls = { Homepage: repository, Documentation: `${files}/docs/README.md`, Changelog: `${files}/CHANGELOG.md` };
    const lines = Object.entries(urls).map(([name, url]) => `${name} = "${url}"\n`);
    writeFileSync(manifest, `${readFileSync(manifest, "utf8")}\n[project.urls]\n${lines.join("")}`);
  }
  const environment = join(PACKAGES, "sources", "environment");
  run(copy, "python3", "-m", "venv", environment);
  run(copy, join(environment, "bin", "pip"), "install", "--quiet", "build");
  run(copy, join(environment, "bin", "python"), "-m", "build", "--outdir", PACKAGES);
}

function packTypeScript(copy: string, repository: string | null): void {
  const manifest = join(copy, "package.json");
  cpSync(join(ROOT, "tsconfig.json"), join(copy, "..", "..", "tsconfig.json"));
  if (repository !== null) {
    const source = { type: "git", url: `git+${repository}.git`, directory: "clients/typescript" };
    const description = JSON.parse(readFileSync(manifest, "utf8")) as object;
    writeFileSync(manifest, JSON.stringify({ ...description, homepage: repository, repository: source }, null, 2));
  }
  run(copy, "npm", "pack", "--pack-destination", PACKAGES);
}

/** Builds the Java bundle, including the sources, Javadoc and metadata that Maven Central requires. */
function packJava(copy: string, version: string, repository: string | null): void {
  const poms = [".", "client", "shedlock", "integrations/spring"].map((module) => join(copy, module, "pom.xml"));
  const [, home = "", owner = ""] = /^(https:\/\/github\.com\/([^/]+))\//u.exec(repository ?? "") ?? [];
  if (owner !== "") {
    const more = `<url>${repository}</url>
  <developers><developer><id>${owner}</id><name>${owner}</name><url>${home}</url></developer></developers>
  <scm><url>${repository}</url><connection>scm:git:${repository}.git</connection><tag>v${version}</tag></scm>
  <properties>`;
    for (const pom of poms) {
      const text = readFileSync(pom, "utf8").replaceAll("com.example.tenure", `io.github.${owner.toLowerCase()}`);
      writeFileSync(pom, text.replace("<properties>", more));
    }
  }
  const layout = join(PACKAGES, "sources", "maven");
  const plugin = "org.apache.maven.plugins:maven";
  const goals = ["source-plugin:3.3.1:jar-no-fork", "javadoc-plugin:3.11.2:jar", "deploy-plugin:3.1.4:deploy"];
  const target = `-DaltDeploymentRepository=release::file://${layout}`;
  run(copy, "mvn", "-B", "-q", "-ntp", target, "package", ...goals.map((goal) => `${plugin}-${goal}`));
  for (const file of readdirSync(layout, { recursive: true, encoding: "utf8" })) {
    if (file.includes("maven-metadata.xml")) rmSync(join(layout, file)); // the target repository generates its own
  }
  run(
    copy,
    "jar",
    "--create",
    "--no-manifest",
    "--file",
    join(PACKAGES, `tenure-java-${version}.zip`),
    "-C",
    layout,
    ".",
  );
}

/** Builds all packages and returns their paths. */
export function buildPackages(repository: string | null): readonly string[] {
  const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as { readonly version: string };
  rmSync(PACKAGES, { recursive: true, force: true });
  mkdirSync(PACKAGES, { recursive: true });
  try {
    packPython(copyOf("python", version, repository), version, repository);
    packTypeScript(copyOf("typescript", version, repository), repository);
    packJava(copyOf("java", version, repository), version, repository);
    cpSync(join(ROOT, "sql", "fence.sql"), join(PACKAGES, "fence.sql"));
  } finally {
    rmSync(join(PACKAGES, "sources"), { recursive: true, force: true });
  }
  return readdirSync(PACKAGES).map((name) => join(PACKAGES, name));
}

if (import.meta.main) for (const path of buildPackages(process.argv[2] ?? null)) console.log(path);
