/** A clone of the checkout, and the environment in which it is released. */
import { execFile } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { type Names, namesOf, readNames, ROOT } from "../../../scripts/release/names.ts";
import { pathOf } from "../../../scripts/tools.ts";
import { recipe } from "../../support/chart/recipes.ts";
import { installPython, pythonWith } from "../../../scripts/python.ts";
import { EARLY_CHECKS } from "./checks.ts";
import { Registries } from "./registries.ts";

const OWN = readNames();
/**
 * No request is ever sent to this repository. Go keeps the case of its name, and the registries do not. A checkout that
 * has an owner keeps it, because its recorded releases promise their image's name.
 */
const OWNER = OWN.repository ?? { owner: "Rehearsal-Owner", name: "elector" };
export const REPOSITORY = `${OWNER.owner}/${OWNER.name}`;
/** The rehearsed versions start with 1.0, or with the next minor version once the checkout has reached that. */
const MINOR = OWN.version.startsWith("0.") ? 0 : Number(OWN.version.split(".")[1]) + 1;
export const CANDIDATE = namesOf(OWNER, `1.${MINOR}.0-rc.1`);
export const FINALS = [0, 1].map((patch) => namesOf(OWNER, `1.${MINOR}.${patch}`));
/** The tests in the clone must not take themselves for a part of this run. */
const ENVIRONMENT = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(?:VITEST|TEST_|NODE_ENV$)/u.test(name)),
);
/** Replaces the long suites of the checklist. */
const STAND_INS = `
  .ci/run() { ${EARLY_CHECKS}; }
  npm() { case $* in "run verify "* | "run test:cluster") ;; *) command npm "$@" ;; esac; }
  export GNUPGHOME=$REHEARSAL/keys
  trap 'gpgconf --kill gpg-agent' EXIT`;
const TWINE = readFileSync(join(ROOT, ".github/scripts/requirements.txt"), "utf8").match(/^twine==.*/mu) ?? [];
const WORKFLOW = readFileSync(join(ROOT, ".github/workflows/release.yml"), "utf8");
const [BUILD_JOB = "", PUBLISH_JOB = ""] = WORKFLOW.split("\n  publish:\n");
const BUILD = BUILD_JOB.match(/(?<=- run: ).*/gu) ?? [];
const STEPS = [...PUBLISH_JOB.matchAll(/- run: .*publish\.sh (\w+)$/gmu)].map(([, step = ""]) => step);
const PAGE = "docs/internals/release.md";

const commandOf = (step: string): string => `.github/scripts/publish.sh ${step}`;

type Environment = Readonly<Record<string, string | undefined>>;

/** Creates a cache that links to the contents of `warm`, except for the directories in `own`, which start empty. */
export function shareCache(warm: string, cache: string, own: readonly string[]): void {
  mkdirSync(cache, { recursive: true });
  for (const name of existsSync(warm) ? readdirSync(warm) : []) {
    const inner = own.filter((path) => path.startsWith(`${name}/`)).map((path) => path.slice(name.length + 1));
    if (inner.length > 0) shareCache(join(warm, name), join(cache, name), inner);
    else if (!own.includes(name)) symlinkSync(join(warm, name), join(cache, name));
  }
}

export class Rehearsal {
  readonly directory: string;
  readonly registries: Registries;

  constructor(directory: string) {
    this.directory = directory;
    this.registries = new Registries(directory);
  }

  pathOf(...parts: readonly string[]): string {
    return join(this.directory, ...parts);
  }

  /** Writes files to a directory, runs Bash commands there, and returns their output. */
  async run(directory: string, script: string, files: Environment = {}, env?: Environment): Promise<string> {
    const cwd = this.pathOf(directory);
    mkdirSync(cwd, { recursive: true });
    for (const [name, text = ""] of Object.entries(files)) writeFileSync(join(cwd, name), text);
    const options = { cwd, env: env ?? { ...ENVIRONMENT, ...this.#tools() }, maxBuffer: 2 ** 26 };
    try {
      return (await promisify(execFile)("bash", ["-euo", "pipefail", "-c", script], options)).stdout;
    } catch (error) {
      // Maven and tsc report their errors on stdout.
      throw new Error(`${String(error)}\n${(error as { readonly stdout?: string }).stdout}`, { cause: error });
    }
  }

  /** The arguments of each call of a stand-in. */
  calls(program: string): readonly string[] {
    const lines = readFileSync(this.pathOf("calls"), "utf8").split("\n");
    return lines.filter((line) => line.startsWith(`${program} `));
  }

  async start(): Promise<void> {
    await this.registries.start();
    const problem = await installPython(TWINE);
    if (problem !== null) throw new Error(problem);
    mkdirSync(this.pathOf("bin"));
    for (const tool of ["crane", "helm"] as const) symlinkSync(pathOf(tool), this.pathOf("bin", tool));
    symlinkSync(process.execPath, this.pathOf("bin", "node"));
    writeFileSync(this.pathOf("bin", "twine"), `#!/bin/sh\nexec "${pythonWith(TWINE)}" -m twine "$@"\n`, {
      mode: 0o755,
    });
    await Promise.all([
      this.#copyCheckout(),
      this.run(".", `"${ROOT}/test/cluster/machine/dockerfile.sh" tenure:test "$PWD/image.tar"`),
    ]);
  }

  /** Runs a block of the checklist. */
  async follow(step: "owner" | "version" | "test" | "record" | "tag", version = ""): Promise<void> {
    const commands = recipe(step, PAGE);
    await this.run("checkout", `${STAND_INS}\nrepository=${REPOSITORY} version=${version}\n${commands}`);
  }

  /** Runs tests on the last commit. They get neither the stand-ins nor the files that Git ignores, as on a runner. */
  async check(commands: string): Promise<string> {
    await this.run("checkout", "git diff --exit-code origin/main && git clean -qdxf -e /node_modules -e /.cache");
    return this.run("checkout", commands, {}, ENVIRONMENT);
  }

  /** Runs the commands of the workflow's job `build`. */
  async build({ tag }: Names): Promise<void> {
    await this.run("checkout", `export GITHUB_REF_NAME=${tag} GITHUB_REPOSITORY=${REPOSITORY}\n${BUILD.join("\n")}`);
  }

  /** Runs the steps of the workflow's job `publish`, with all registries enabled. */
  async publish(names: Names): Promise<void> {
    await this.#upload(names, STEPS.map(commandOf));
  }

  /** Runs that job without npm, and then the owner's commands for the first upload to npm. */
  async publishFirst(names: Names): Promise<void> {
    await this.#upload(names, [
      ...STEPS.filter((step) => step !== "npm_packages").map(commandOf),
      `export GH_REPO=${REPOSITORY} version=${names.version}`,
      recipe("npm", PAGE).replace("npm login", "").replaceAll("npm publish", '$& --registry "$NPM_REGISTRY"'),
    ]);
  }

  async #upload({ tag }: Names, commands: readonly string[]): Promise<void> {
    const { url, oci } = this.registries;
    const home = this.pathOf("runner");
    mkdirSync(home, { recursive: true });
    writeFileSync(
      join(home, ".npmrc"),
      `${url.slice("http:".length)}/npm/:_auth=${btoa("a:b")}\nupdate-notifier=false`,
    );
    // Nothing of the user's configuration is inherited, and the proxy stops any request for another host.
    const env = {
      ...this.#tools(),
      HOME: home,
      ...Object.fromEntries(["http_proxy", "https_proxy", "HTTP_PROXY", "HTTPS_PROXY"].map((name) => [name, url])),
      no_proxy: "127.0.0.1",
      GIT_ALLOW_PROTOCOL: "file",
      GITHUB_REF_NAME: tag,
      GITHUB_REPOSITORY: REPOSITORY,
      GITHUB_SERVER_URL: `file://${this.pathOf("github")}`,
      OCI_REGISTRY: oci,
      NPM_REGISTRY: `${url}/npm/`,
      PYPI_INDEX: `${url}/pypi/simple`,
      PYPI_UPLOAD: `${url}/pypi/`,
      TWINE_USERNAME: "a",
      TWINE_PASSWORD: "b",
      MAVEN_PORTAL: `${url}/portal`,
      MAVEN_REPOSITORY: `${url}/maven`,
      MAVEN_KEY: readFileSync(this.pathOf("secret.asc"), "utf8"),
      MAVEN_TOKEN: "token",
      MAVEN_POLL_SECONDS: "0",
    };
    await this.run("checkout", commands.join("\n"), {}, env);
  }

  #tools(): Environment {
    return {
      REHEARSAL: this.directory,
      PATH: [import.meta.dirname, this.pathOf("bin"), process.env["PATH"]].join(":"),
      // Javadoc and jar run too briefly to gain from the JVM's optimizing compiler.
      JAVA_TOOL_OPTIONS: "-XX:TieredStopAtLevel=1",
    };
  }

  async #copyCheckout(): Promise<void> {
    const files = await this.run(".", `git -C "${ROOT}" ls-files --cached --others --exclude-standard`);
    for (const path of files.trim().split("\n")) {
      if (!existsSync(join(ROOT, path))) continue;
      mkdirSync(dirname(this.pathOf("checkout", path)), { recursive: true });
      cpSync(join(ROOT, path), this.pathOf("checkout", path), { verbatimSymlinks: true });
    }
    // A new version changes the lock file but no dependency, so a later date on npm's record saves a reinstall.
    await this.run(
      "checkout",
      `cp -al "${ROOT}/node_modules" . 2>/dev/null || cp -aT --remove-destination "${ROOT}/node_modules" node_modules
      cp --remove-destination "${ROOT}/node_modules/.package-lock.json" node_modules
      touch -d tomorrow node_modules/.package-lock.json
      ln -s "${ROOT}/.cache" .
      git init -q -b main && echo .cache >.git/info/exclude
      git config user.name test && git config user.email test@example.com && git config commit.gpgsign false
      git config gpg.format openpgp && git config user.signingkey test@example.com
      git init -q --bare -b main "../github/${REPOSITORY}.git"
      git remote add origin "$REHEARSAL/github/${REPOSITORY}.git"
      sed -i -E 's|^(ARG \\w+_IMAGE=)([^@]*).*|\\1${this.registries.oci}/\\2|' Dockerfile
      git add --all && git commit -qm clone && git push -q origin main
      export GNUPGHOME=$REHEARSAL/keys && mkdir -m 700 "$GNUPGHOME"
      gpg --batch --passphrase '' --quick-generate-key test@example.com ed25519
      gpg --armor --export-secret-keys >../secret.asc && gpg --export >../public.gpg
      gpgconf --kill gpg-agent`,
    );
  }
}
