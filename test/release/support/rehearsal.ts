/** A copy of the checkout with an owner and a pre-release version, and the environment in which it is released. */
import { execFile } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { namesOf, readNames, ROOT } from "../../../scripts/release/names.ts";
import { pathOf } from "../../../scripts/tools.ts";
import { installPython, pythonWith } from "../../process/support/python-packages.ts";
import { Registries } from "./registries.ts";

/** No request is ever sent to this repository. Go keeps the case of its name, and the registries do not. */
export const REPOSITORY = "Rehearsal-Owner/elector";
export const NAMES = namesOf(
  { owner: "Rehearsal-Owner", name: "elector" },
  `${readNames().version.split("-")[0]}-rc.99`,
);
const TWINE = readFileSync(join(ROOT, ".github/scripts/requirements.txt"), "utf8").match(/^twine==.*/mu) ?? [];
const WORKFLOW = readFileSync(join(ROOT, ".github/workflows/release.yml"), "utf8");
const STEPS = [...WORKFLOW.matchAll(/- run: .*publish\.sh (\w+)$/gmu)].map(([, step = ""]) => step);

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
    const options = { cwd, env: env ?? { ...process.env, ...this.#tools() } };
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

  /** Runs the steps of the workflow's second job, with all registries enabled. */
  async publish(): Promise<void> {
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
      GITHUB_REF_NAME: NAMES.tag,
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
    await this.run("checkout", STEPS.map((step) => `.github/scripts/publish.sh ${step}`).join("\n"), {}, env);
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
    // The copy runs the scripts directly, because `npm run` would reinstall the node_modules that it shares.
    await this.run(
      "checkout",
      `ln -s "${ROOT}/node_modules" "${ROOT}/.cache" .
      git init -q && printf '%s\\n' node_modules .cache >.git/info/exclude
      git config user.name test && git config user.email test@example.com && git config commit.gpgsign false
      git init -q --bare "../github/${REPOSITORY}.git"
      node scripts/release/set-owner.ts ${REPOSITORY}
      node scripts/release/set-version.ts ${NAMES.version}
      export GNUPGHOME=$REHEARSAL/keys && mkdir -m 700 "$GNUPGHOME"
      gpg --batch --passphrase '' --quick-generate-key test@example.com ed25519
      gpg --armor --export-secret-keys >../secret.asc && gpg --export >../public.gpg
      gpgconf --kill gpg-agent`,
    );
  }
}
