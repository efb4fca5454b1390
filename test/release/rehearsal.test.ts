/**
 * Follows the release checklist in a clone, against registries on loopback: sets an owner, and releases a candidate,
 * its final version and a patch. It uses each artifact of the candidate outside the clone, as its first user would.
 * Each test continues where the previous one ended. Stand-ins replace Docker, cosign, gh and the long suites.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { copyFileSync, readdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { PYTHON_BUILDER } from "../../scripts/release/artifacts.ts";
import { baseImagesIn } from "../../scripts/release/base-images.ts";
import { type Names, readNames, ROOT } from "../../scripts/release/names.ts";
import { toolSkipReason } from "../../scripts/tools.ts";
import { pythonWith } from "../../scripts/python.ts";
import { missingProgram } from "../support/example-worker.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";
import { OWNER_CHECKS, releaseChecks } from "./support/checks.ts";
import { CANDIDATE, FINALS, Rehearsal, REPOSITORY, shareCache } from "./support/rehearsal.ts";

const { version, pythonVersion, goPrefix, mavenGroup } = CANDIDATE;
const IMAGE = `${CANDIDATE.image}:${version}`;
/** Allows for the first compilation of client-go, and for building the image. */
const TIMEOUT_MS = 1_200_000;
const DEPLOYMENT = JSON.stringify({
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "web", namespace: "shop" },
  spec: {
    selector: { matchLabels: { app: "web" } },
    template: { metadata: { labels: { app: "web" } }, spec: { containers: [{ name: "web", image: "web" }] } },
  },
});

function skipReason(): string | null {
  if (process.getuid?.() !== 0) return "needs root to create namespaces";
  const missing = missingProgram(["python3", "git", "go", "javac", "mvn", "gpg", "gpgv", "jq", "buildah", "busybox"]);
  return missing === null ? toolSkipReason("helm", "crane") : `needs ${missing}`;
}
const reason = skipReason();

describe.skipIf(reason !== null)(`a release${reason === null ? "" : ` (${reason})`}`, { timeout: TIMEOUT_MS }, () => {
  let directory: TemporaryDirectory;
  let rehearsal: Rehearsal;
  let sidecar: ChildProcess | undefined;
  let sidecarUrl = "";
  const inClone = (path: string): string => readFileSync(rehearsal.pathOf("checkout", path), "utf8");
  const inOci = (path: string): string =>
    `${rehearsal.registries.oci}/${REPOSITORY.toLowerCase().split("/")[0]}/${path}`;
  const distTagsOf = async (name: string): Promise<unknown> =>
    Reflect.get((await (await fetch(`${rehearsal.registries.url}/npm/${name}`)).json()) as object, "dist-tags");
  const pushBaseImages = async (text: string): Promise<void> => {
    const commands = baseImagesIn(inClone("Dockerfile")).map(({ name }) => `crane append -f layer.tar -t ${name}`);
    await rehearsal.run("base", ["tar -cf layer.tar a", ...commands].join("\n"), { a: text });
  };

  /** Follows the checklist up to the tag, with the workflow's tests and build. */
  const prepare = async (names: Names): Promise<void> => {
    await rehearsal.follow("version", names.version);
    await rehearsal.run("checkout", `sed -i '/^## ${names.version} - /a\\\\nNews of ${names.version}.' CHANGELOG.md`);
    await rehearsal.follow("test");
    await rehearsal.follow("record", names.version);
    await rehearsal.check(releaseChecks());
    await rehearsal.build(names);
    await rehearsal.follow("tag", names.version);
  };

  beforeAll(async () => {
    directory = await createTemporaryDirectory();
    rehearsal = new Rehearsal(directory.path);
    await rehearsal.start();
  }, TIMEOUT_MS);
  afterAll(async () => {
    sidecar?.kill("SIGKILL");
    rehearsal.registries.stop();
    await directory.remove();
  });

  it("passes the tests once the owner is set", async () => {
    if (readNames().repository === null) await rehearsal.follow("owner");
    expect(await rehearsal.check(OWNER_CHECKS)).toMatch(/^\d+ passed, 0 failed/mu);
  });

  it("is refused without digests or a commit", async () => {
    await expect(rehearsal.run("checkout", "trap 'rm a' EXIT; npm run release", { a: "" })).rejects.toThrow(
      /(?:has no digest.*\n.*){3}[^]*uncommitted/u,
    );
  });

  it("passes the tests as a candidate, and is built without a change to the source", async () => {
    await pushBaseImages("old");
    await prepare(CANDIDATE);
    const revision = (await rehearsal.run("checkout", "git status --porcelain && git rev-parse HEAD")).trim();
    expect(rehearsal.calls("docker")).toEqual([
      expect.stringContaining(`--build-arg=VERSION=${version} --build-arg=REVISION=${revision} `),
    ]);
    expect(inClone("dist/release/notes.md")).toMatch(/^News of /u);
    expect(inClone("test/compat/last-release/version")).not.toContain(version);
  });

  it("reports a newer build of a base image", async () => {
    expect(await rehearsal.run("checkout", "npm run --silent base-images")).toBe("");
    await pushBaseImages("new");
    await expect(rehearsal.run("checkout", "npm run base-images")).rejects.toThrow("has a newer build");
  });

  it("fails before anything is public if Maven Central does not know the signing key", async () => {
    await expect(rehearsal.publish(CANDIDATE)).rejects.toThrow(
      /Central rejected the upload[^]*cannot verify the signature/u,
    );
    expect(rehearsal.registries.published).toEqual([]);
    expect(await rehearsal.run(".", `crane catalog ${rehearsal.registries.oci}`)).not.toContain("tenure");
  });

  it("uploads and signs every artifact when it is re-run", async () => {
    copyFileSync(rehearsal.pathOf("public.gpg"), rehearsal.registries.keyring);
    await rehearsal.publish(CANDIDATE);
    const programs = ["amd64", "arm64"].map((architecture) => `tenure-run-linux-${architecture}.tar.gz`);
    const packages = [`tenure-client-${version}.tgz`, `tenure-${version}.tgz`];
    packages.push(`tenure_client-${pythonVersion}-py3-none-any.whl`, `tenure_client-${pythonVersion}.tar.gz`);
    expect(rehearsal.registries.published.map((path) => path.split("/").at(-1))).toEqual([
      ...packages,
      ...CANDIDATE.mavenArtifacts.map((artifact) => `${artifact}-${version}.pom`).toSorted(),
    ]);
    expect(readdirSync(rehearsal.pathOf("github", REPOSITORY, CANDIDATE.tag)).toSorted()).toEqual(
      [...packages, `tenure-java-${version}.zip`, "fence.sql", "kubectl-tenure", "SHA256SUMS", ...programs].toSorted(),
    );
    const pushed = ["tenure", "charts/tenure", "charts/tenure-inject"].map(inOci);
    const digests = await rehearsal.run(".", pushed.map((name) => `crane digest ${name}:${version}`).join("\n"));
    expect(rehearsal.calls("cosign").map((call) => call.split(" ").at(-1))).toEqual(
      pushed.map((name, index) => `${name}@${digests.split("\n")[index]}`),
    );
    expect(rehearsal.registries.strayRequests).toEqual([]);
  });

  it("uploads nothing a second time", async () => {
    const published = [...rehearsal.registries.published];
    await rehearsal.publish(CANDIDATE);
    expect(rehearsal.registries.published).toEqual(published);
    expect(rehearsal.calls("gh release").map((call) => call.split(" ")[2])).toEqual(
      "view create upload edit view".split(" "),
    );
  });

  it("is a pre-release for npm, Helm, GitHub and the image", async () => {
    for (const name of [CANDIDATE.npmClient, CANDIDATE.npmCommand]) {
      expect(await distTagsOf(name)).toEqual({ next: version });
    }
    const show = `helm show chart --plain-http oci://${inOci("charts/tenure-inject")}`;
    await expect(rehearsal.run(".", show)).rejects.toThrow("could not locate a version");
    expect(await rehearsal.run(".", `${show} --devel`)).toContain(`home: https://github.com/${REPOSITORY}\n`);
    expect(rehearsal.calls("gh")).toContainEqual(expect.stringMatching(/ create .*--prerelease=true/u));
    expect(await rehearsal.run(".", `crane ls ${inOci("tenure")}`)).toBe(`${version}\n`);
  });

  it("has an image whose notices and bill of materials cover all of its programs", async () => {
    const output = await rehearsal.run(
      "image",
      `crane export ${inOci("tenure")}:${version} - | tar -x
      run() { chroot --userspec=65532:65532 . "$@"; }
      run /nodejs/bin/node /app/dist/main.js --version
      run /app/dist/tenure-run --version
      run /nodejs/bin/node --version
      go version app/dist/tenure-run`,
    );
    // The image is that of the cluster tests, which has the version of the checkout.
    const own = readNames().version;
    expect(output).toContain(`tenure ${own}\ntenure-run ${own}\n`);
    const [, node, go] = /^v(\S+)\n.*: go([\d.]+)/mu.exec(output) ?? [];
    const read = (name: string): string => readFileSync(rehearsal.pathOf("image/app/dist", name), "utf8");
    const { components } = JSON.parse(read("sbom.cdx.json")) as { readonly components: { readonly purl: string }[] };
    expect(components.map(({ purl }) => purl).filter((purl) => !purl.startsWith("pkg:npm/"))).toEqual([
      `pkg:generic/node@${node}`,
      `pkg:golang/stdlib@${go}`,
      ...readdirSync(join(ROOT, "clients/go/cmd")).map((name) => `pkg:generic/${name}@${own}`),
    ]);
    expect(read("LICENSES.txt")).toMatch(/^express [^]*A stand-in for the license of Node\.js[^]*The Go Authors/mu);
  });

  it("has a chart that refers to the published image, even with an empty `image` key", async () => {
    const chart = `--plain-http oci://${inOci("charts/tenure")} --version ${version}`;
    const output = await rehearsal.run("chart", `helm template app ${chart} -f values.yaml`, {
      "values.yaml": "image:\n",
    });
    expect(new Set(output.match(/(?<=\bimage: "?)[^"\s]*tenure[^"\s]*/gu))).toEqual(new Set([IMAGE]));
  });

  it("has a command without dependencies, and its Helm and kubectl plugins", async () => {
    const output = await rehearsal.run(
      "command",
      `npm install --global --prefix "$PWD" --cache "$PWD/cache" --no-audit --silent \\
        --registry ${rehearsal.registries.url}/npm/ tenure@next
      test ! -e lib/node_modules/tenure/node_modules
      bin/kubectl-tenure --help
      mkdir -p web/templates && mv Chart.yaml web && mv web.yaml web/templates
      ln -s ../../bin/{node,helm} bin
      # With this PATH, tenure finds no program that could look up an image.
      export PATH=$PWD/bin HELM_DATA_HOME=$PWD/helm
      tenure --version
      helm plugin install lib/node_modules/tenure/clients/helm
      helm template web ./web --post-renderer=tenure --post-renderer-args={inject,--group=lock} 2>&1`,
      { "Chart.yaml": "{ apiVersion: v2, name: web, version: 1.0.0 }", "web.yaml": DEPLOYMENT },
    );
    expect(output).toContain("kubectl tenure status");
    expect(output).toContain(`tenure ${version}\n`);
    expect(output).toContain(IMAGE);
    expect(output).not.toContain("No public registry");
  });

  it("has a command that runs a sidecar", async () => {
    sidecar = spawn(process.execPath, [rehearsal.pathOf("command/bin/tenure"), "dev", "--port=0"]);
    let output = "";
    sidecar.stdout?.setEncoding("utf8").on("data", (part: string) => (output += part));
    const url = (): string => /http:\/\/127\.0\.0\.1:\d+/u.exec(output)?.[0] ?? "";
    await expect.poll(async () => (await fetch(`${url()}/leader`)).status).toBe(200);
    sidecarUrl = url();
    const page = await fetch(sidecarUrl, { headers: { accept: "text/html" } });
    expect(await page.text()).toContain("<title>");
  });

  it("has tenure-run for both architectures, which works as the reference describes", async () => {
    const [, commands = ""] = /^```sh\n(release=[^]*?)^```/mu.exec(inClone("docs/reference/tenure-run.md")) ?? [];
    const local = commands.replace(
      `${CANDIDATE.url}/releases/download`,
      `file://${rehearsal.pathOf("github", REPOSITORY)}`,
    );
    expect(local).toMatch(/^release=file:/u);
    for (const architecture of ["amd64", "arm64"]) {
      const script = `${local.replaceAll("amd64", architecture)} go version -m tenure-run && cat *.LICENSES.txt`;
      expect(await rehearsal.run(architecture, script)).toMatch(
        new RegExp(`: OK\\n[^]*CGO_ENABLED=0[^]*GOARCH=${architecture}[^]*Apache License[^]*The Go Authors`, "u"),
      );
    }
    const output = await rehearsal.run(
      process.arch === "arm64" ? "arm64" : "amd64",
      `./tenure-run --version && TENURE_URL=${sidecarUrl} ./tenure-run --lock run -- echo held`,
    );
    expect(output).toBe(`tenure-run ${version}\nheld\n`);
  });

  it.each([
    ["the index", (): string => `--index-url ${rehearsal.registries.url}/pypi/simple tenure-client==${pythonVersion}`],
    ["a Git URL", (): string => `--no-index "git+file://$REHEARSAL/checkout#subdirectory=clients/python"`],
  ])("works in Python, from %s", async (name, source) => {
    const program = `import importlib.metadata, tenure
with tenure.lock("python", timeout=60) as hold:
    print(tenure.__version__, importlib.metadata.version("tenure-client"), hold.token > 0)`;
    const python = pythonWith(PYTHON_BUILDER);
    const output = await rehearsal.run(
      name,
      `"${python}" -m pip install --quiet --no-cache-dir --no-build-isolation --target . ${source()}
      TENURE_URL=${sidecarUrl} "${python}" app.py`,
      { "app.py": program },
    );
    expect(output).toBe(`${pythonVersion} ${pythonVersion} True\n`);
  });

  it("works in TypeScript and JavaScript, as modules and as CommonJS", async () => {
    const typed = `import { run } from "tenure-client";
      import { FakeSidecar } from "tenure-client/testing";
      FakeSidecar.install();
      void run(async (hold) => { const token: string = hold.token; console.log(token); });`;
    const output = await rehearsal.run(
      "node",
      `npm install --cache "$PWD/cache" --no-audit --silent \\
        --registry ${rehearsal.registries.url}/npm/ tenure-client@next
      TENURE_URL=${sidecarUrl} node cjs.cjs
      node esm.mjs
      TENURE_URL=invalid:// node fake.mjs
      # Older compilers and Jest read these fields instead of the exports.
      (cd node_modules/tenure-client && ls "$(jq -r .main package.json)" "$(jq -r .types package.json)" >/dev/null)
      "${ROOT}/node_modules/.bin/tsc" --noEmit --module nodenext --types node \\
        --typeRoots "${ROOT}/node_modules/@types" typed.cts typed.mts || true`,
      {
        "package.json": '{ "name": "app", "private": true }',
        "cjs.cjs": 'require("tenure-client").withLock("node", ({ token }) => token > 0).then(console.log);',
        "esm.mjs":
          'import { run } from "tenure-client"; console.log(run === (await import("./same.cjs")).default.run);',
        "same.cjs": 'module.exports = require("tenure-client");',
        // This works only if both entry points of the package share their module state.
        "fake.mjs": `import { withLock } from "tenure-client";
          import { FakeSidecar } from "tenure-client/testing";
          FakeSidecar.install();
          console.log(await withLock("a", ({ token }) => "token " + token));`,
        "typed.cts": typed,
        "typed.mts": typed,
      },
    );
    // The declarations were found if both files fail to assign a token to a string.
    expect(output).toMatch(/^true\ntrue\ntoken 1\ntyped\.cts.*error TS2322.*\ntyped\.mts.*error TS2322.*\n$/u);
  });

  it("works in Go", async () => {
    const program = `package main
import (
	"context"
	"fmt"
	tenure "${goPrefix}/clients/go"
	"${goPrefix}/clients/go/controller"
	"${goPrefix}/clients/go/gocron"
)
func main() {
	hold, err := tenure.Acquire(context.Background(), "go")
	fmt.Println(err, hold.Token() > 0, controller.Configure != nil, gocron.Locker{}.Keep)
}`;
    // Go never fetches a cached version again, so the rehearsed modules must stay out of the machine's cache.
    const escaped = goPrefix.replaceAll(/[A-Z]/gu, (letter) => `!${letter.toLowerCase()}`);
    const own = [escaped, `cache/download/${escaped}`, "cache/vcs"];
    shareCache((await rehearsal.run(".", "go env GOMODCACHE")).trim(), rehearsal.pathOf("modules"), own);
    const output = await rehearsal.run(
      "go",
      `export GOMODCACHE=$REHEARSAL/modules GOPRIVATE=${goPrefix} GOFLAGS="-modcacherw -trimpath" CGO_ENABLED=0
      export GIT_CONFIG_GLOBAL=$PWD/gitconfig GIT_ALLOW_PROTOCOL=file
      go mod init app
      go get ${goPrefix}/clients/go/{controller,gocron}@v${version}
      TENURE_URL=${sidecarUrl} go run .`,
      {
        "main.go": program,
        gitconfig: `[url "file://${rehearsal.pathOf("github")}"]\ninsteadOf = https://github.com\n`,
      },
    );
    expect(output).toBe("<nil> true true 0s\n");
  });

  it("works in Java, with the license in each jar", async () => {
    const dependency = (group: string, artifact: string, number: string): string =>
      `<dependency><groupId>${group}</groupId><artifactId>${artifact}</artifactId>
        <version>${number}</version></dependency>`;
    const pom = `<project xmlns="http://maven.apache.org/POM/4.0.0">
      <modelVersion>4.0.0</modelVersion><groupId>app</groupId><artifactId>app</artifactId><version>1</version>
      <repositories>
        <repository><id>released</id><url>${rehearsal.registries.url}/maven</url></repository>
      </repositories>
      <dependencies>
        ${dependency(mavenGroup, "tenure-spring", version)}
        ${dependency("net.javacrumbs.shedlock", "shedlock-core", "7.13.0")}
      </dependencies>
    </project>`;
    const program = `public class App {
      public static void main(String[] args) throws Exception {
        try (var hold = tenure.Tenure.acquire("java")) {
          System.out.println(new tenure.shedlock.TenureLockProvider().getClass() + " " + (hold.token() > 0));
        }
      }
    }`;
    const group = mavenGroup.replaceAll(".", "/");
    shareCache(join(homedir(), ".m2", "repository"), rehearsal.pathOf("m2"), [group]);
    const output = await rehearsal.run(
      "java",
      `mvn -B -q -ntp "-Dmaven.repo.local=$REHEARSAL/m2" -Dmdep.outputFile=path \\
        org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath >&2
      TENURE_URL=${sidecarUrl} java -cp "$(cat path)" App.java
      for jar in "$REHEARSAL"/m2/${group}/*/*/*.jar; do
        jar --list --file "$jar" | grep LICENSE
      done`,
      { "pom.xml": pom, "App.java": program },
    );
    expect(output).toMatch(/^class tenure\.shedlock\.TenureLockProvider true\n(?:META-INF\/LICENSE.*\n){3}$/u);
  });

  it("names the Java modules, and documents no internal package", async () => {
    const output = await rehearsal.run(
      "java-bundle",
      `jar --extract --file "$REHEARSAL/checkout/dist/release/files/tenure-java-${version}.zip"
      for jar in $(find . -name '*-javadoc.jar'); do jar --list --file "$jar"; done
      for jar in $(find . -name '*-${version}.jar'); do
        jar --extract --file "$jar" META-INF/MANIFEST.MF && cat META-INF/MANIFEST.MF
      done`,
    );
    const modules = output.match(/(?<=^Automatic-Module-Name: )\S+/gmu)?.toSorted();
    expect(modules).toEqual(["shedlock.provider.tenure", "tenure.client", "tenure.spring"]);
    expect(output).toContain("tenure/spring/SpringFence.html");
    expect(output).not.toContain("/internal/");
  });

  it.each(FINALS)("passes the tests as $version, is recorded, and becomes the latest version", async (names) => {
    await prepare(names);
    await (names === FINALS[0] ? rehearsal.publishFirst(names) : rehearsal.publish(names));
    expect(inClone("test/compat/last-release/version")).toBe(`${names.version}\n`);
    // The first final version inherits the notes of its candidate.
    expect(inClone("dist/release/notes.md").includes(`News of ${version}.`)).toBe(names === FINALS[0]);
    for (const name of [names.npmClient, names.npmCommand]) {
      expect(await distTagsOf(name)).toEqual({ next: version, latest: names.version });
    }
    const chart = await rehearsal.run(".", `helm show chart --plain-http oci://${inOci("charts/tenure")}`);
    expect(chart).toContain(`\nversion: ${names.version}\n`);
    expect(rehearsal.calls(`gh release create ${names.tag}`)).toEqual([expect.stringContaining("--prerelease=false")]);
    expect(rehearsal.registries.published.filter((path) => path.endsWith(`-${names.version}.pom`))).toHaveLength(3);
    expect(rehearsal.registries.strayRequests).toEqual([]);
  });

  it("is not recorded twice, or before its changes are described", async () => {
    await expect(rehearsal.run("checkout", "npm run record")).rejects.toThrow("run `npm run set-version`");
    await rehearsal.follow("version", version.replace(/0-rc.*/u, "2"));
    await expect(rehearsal.run("checkout", "npm run record")).rejects.toThrow("describe the changes");
    await expect(rehearsal.run("checkout", "npm run release")).rejects.toThrow("YYYY-MM-DD");
  });
});
