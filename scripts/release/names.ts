/** The names under which this checkout is published. package.json holds their two inputs: repository and version. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

export const ROOT = join(import.meta.dirname, "..", "..");
const GO_DIRECTORIES = ["clients/go", "clients/go/controller", "clients/go/gocron"];
const PYTHON_PHASES: Readonly<Record<string, string>> = { alpha: "a", beta: "b", rc: "rc" };

/** A repository on GitHub. */
export interface Repository {
  readonly owner: string;
  readonly name: string;
}

export interface Names {
  /** Null until `npm run set-owner` has run. The other names are then those that work in a clone. */
  readonly repository: Repository | null;
  /** The repository's web address. */
  readonly url: string | null;
  /** The version of every artifact except the Python package, such as `1.0.0-rc.1`. */
  readonly version: string;
  /** The same version as PEP 440 spells it, such as `1.0.0rc1`. */
  readonly pythonVersion: string;
  readonly isPrerelease: boolean;
  /** The Git tag of the release. */
  readonly tag: string;
  /** The image, without a tag. */
  readonly image: string;
  /** The OCI repository that holds the charts, without the scheme `oci://`. */
  readonly chartRepository: string | null;
  readonly charts: readonly string[];
  /** The prefix of every Go import path. */
  readonly goPrefix: string;
  readonly goModules: readonly { readonly directory: string; readonly path: string; readonly tag: string }[];
  readonly npmClient: string;
  readonly npmCommand: string;
  readonly pypi: string;
  readonly mavenGroup: string;
  readonly mavenArtifacts: readonly string[];
}

export function namesOf(repository: Repository | null, version: string): Names {
  // Go paths keep the owner's case, but registries accept only lowercase names.
  const account = repository?.owner.toLowerCase();
  const goPrefix = repository === null ? "example.com/tenure" : `github.com/${repository.owner}/${repository.name}`;
  return {
    repository,
    url: repository === null ? null : `https://${goPrefix}`,
    version,
    pythonVersion: version.replace(/-(\w+)\./u, (_, phase: string) => PYTHON_PHASES[phase] ?? phase),
    isPrerelease: version.includes("-"),
    tag: `v${version}`,
    image: account === undefined ? "tenure" : `ghcr.io/${account}/tenure`,
    chartRepository: account === undefined ? null : `ghcr.io/${account}/charts`,
    charts: ["tenure", "tenure-inject"],
    goPrefix,
    goModules: GO_DIRECTORIES.map((directory) => ({
      directory,
      path: `${goPrefix}/${directory}`,
      tag: `${directory}/v${version}`,
    })),
    npmClient: "tenure-client",
    npmCommand: "tenure",
    pypi: "tenure-client",
    mavenGroup: account === undefined ? "com.example.tenure" : `io.github.${account}`,
    mavenArtifacts: ["tenure-client", "shedlock-provider-tenure", "tenure-spring"],
  };
}

/** Derives the names from the text of the project's package.json. */
export function namesIn(manifest: string): Names {
  const { version, repository } = JSON.parse(manifest) as {
    readonly version: string;
    readonly repository?: { readonly url: string };
  };
  if (repository === undefined) return namesOf(null, version);
  const [, owner, name] = /^git\+https:\/\/github\.com\/([^/]+)\/([^/]+)\.git$/u.exec(repository.url) ?? [];
  if (owner === undefined || name === undefined) {
    throw new Error("package.json has an unexpected `repository`: remove it, and run `npm run set-owner -- OWNER`");
  }
  return namesOf({ owner, name }, version);
}

export function readNames(root: string = ROOT): Names {
  return namesIn(readFileSync(join(root, "package.json"), "utf8"));
}
