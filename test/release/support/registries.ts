/**
 * The registries of the rehearsal, on loopback. crane provides the OCI registry. One HTTP server implements the parts
 * of npm, PyPI and Maven Central that their clients use, and like them, it rejects a version that it already has.
 */
import { spawn, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { buffer } from "node:stream/consumers";
import { pathOf } from "../../../scripts/tools.ts";

type Reply = readonly [status: number, body: string | Buffer, type?: string];

interface NpmDocument {
  readonly "dist-tags": object;
  readonly versions: object;
  readonly _attachments?: Readonly<Record<string, { readonly data: string }>>;
}

interface Deployment {
  readonly directory: string;
  readonly errors: readonly string[];
  /** The states that the next requests will see. The last one remains. */
  states: readonly string[];
}

/** See https://central.sonatype.org/publish/requirements/ */
const POM_ELEMENTS = ["name", "description", "url", "license", "developer", "scm"];

async function formFile(request: IncomingMessage, field: string): Promise<readonly [name: string, bytes: Buffer]> {
  const headers = { "content-type": request.headers["content-type"] ?? "" };
  // oxlint-disable-next-line typescript/no-deprecated -- The deprecation concerns servers that receive large uploads.
  const file = (await new Response(await buffer(request), { headers }).formData()).get(field);
  if (!(file instanceof File)) throw new Error(`the form has no file in ${field}`);
  return [file.name, Buffer.from(await file.arrayBuffer())];
}

export class Registries {
  /** The packages that have become public, in order. */
  readonly published: string[] = [];
  /** The requests for other hosts, from clients that use `url` as their proxy. None is forwarded. */
  readonly strayRequests: string[] = [];
  /** The public keys with which Maven Central verifies signatures. */
  readonly keyring: string;
  url = "";
  /** The host and port of the OCI registry. */
  oci = "";
  readonly #directory: string;
  readonly #files = new Map<string, Buffer>();
  readonly #npm = new Map<string, NpmDocument>();
  readonly #deployments: Deployment[] = [];
  readonly #crane = spawn(pathOf("crane"), ["registry", "serve", "--address=127.0.0.1:0"]);
  readonly #server = createServer((request, response) => {
    void this.#reply(request)
      .catch((error: unknown): Reply => [400, String(error)])
      .then(([status, body, type = "application/json"]) =>
        response.writeHead(status, { "content-type": type }).end(body),
      );
  });

  constructor(directory: string) {
    this.#directory = directory;
    this.keyring = join(directory, "central.gpg");
    writeFileSync(this.keyring, "");
  }

  async start(): Promise<void> {
    this.#server.on("connect", (request, socket) => {
      this.strayRequests.push(request.url ?? "");
      socket.destroy();
    });
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    this.url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    const [line] = (await once(createInterface(this.#crane.stderr), "line")) as [string];
    this.oci = `127.0.0.1:${/serving on port (\d+)/u.exec(line)?.[1]}`;
  }

  stop(): void {
    this.#crane.kill("SIGKILL");
    this.#server.close().closeAllConnections();
  }

  async #reply(request: IncomingMessage): Promise<Reply> {
    const { pathname, searchParams, origin } = new URL(request.url ?? "", this.url);
    if (origin !== this.url) {
      this.strayRequests.push(origin);
      return [403, "{}"];
    }
    const [, service, ...path] = pathname.split("/");
    if (request.method === "GET" || request.method === "HEAD") return this.#download(pathname);
    if (request.headers.authorization === undefined) return [401, "{}"];
    if (service === "npm") return this.#publishNpm(path.join("/"), request);
    if (service === "pypi") return this.#publishPython(request);
    const [operation, id = searchParams.get("id")] = path.slice("api/v1/publisher".split("/").length);
    if (operation === "upload") return this.#validateMaven(request);
    const deployment = this.#deployments[Number(id)];
    if (deployment === undefined) return [404, "{}"];
    const [deploymentState, ...later] = deployment.states;
    if (operation === "deployment") return this.#publishMaven(deployment);
    if (later.length > 0) deployment.states = later;
    return [200, JSON.stringify({ deploymentState, errors: deployment.errors })];
  }

  #download(path: string): Reply {
    const file = this.#files.get(path);
    if (file !== undefined) return [200, file, "application/octet-stream"];
    const document = this.#npm.get(path.replace("/npm/", ""));
    if (document !== undefined) return [200, JSON.stringify(document)];
    const listed = [...this.#files.keys()].filter((name) => name.startsWith(path));
    const links = listed.map((name) => `<a href="${name}">${name.slice(path.length)}</a>`);
    return path.endsWith("/") && listed.length > 0 ? [200, links.join("\n"), "text/html"] : [404, "{}"];
  }

  #add(path: string, bytes: Buffer): void {
    if (this.#files.has(path)) throw new Error(`${path} already exists`);
    this.#files.set(path, bytes);
    if (/\.(?:tgz|whl|tar\.gz|pom)$/u.test(path)) this.published.push(path);
  }

  async #publishNpm(name: string, request: IncomingMessage): Promise<Reply> {
    const { _attachments = {}, ...document } = JSON.parse(String(await buffer(request))) as NpmDocument;
    for (const [file, { data }] of Object.entries(_attachments)) {
      this.#add(`/npm/${name}/-/${file}`, Buffer.from(data, "base64"));
    }
    // A registry assigns the address of each tarball.
    const text = JSON.stringify(document).replaceAll(/("tarball":")[^"]*\/-\//gu, `$1${this.url}/npm/${name}/-/`);
    const [old, added] = [this.#npm.get(name), JSON.parse(text) as NpmDocument];
    this.#npm.set(name, {
      ...added,
      "dist-tags": { ...old?.["dist-tags"], ...added["dist-tags"] },
      versions: { ...old?.versions, ...added.versions },
    });
    return [200, "{}"];
  }

  async #publishPython(request: IncomingMessage): Promise<Reply> {
    const [name, bytes] = await formFile(request, "content");
    this.#add(`/pypi/simple/${name.split("-")[0]?.replaceAll("_", "-")}/${name}`, bytes);
    return [200, "{}"];
  }

  async #validateMaven(request: IncomingMessage): Promise<Reply> {
    const id = String(this.#deployments.length);
    const directory = join(this.#directory, `deployment-${id}`);
    mkdirSync(directory);
    spawnSync("jar", ["--extract"], { cwd: directory, input: (await formFile(request, "bundle"))[1] });
    const errors = globSync(join(directory, "**/*.pom")).flatMap((pom) => this.#errorsOf(pom));
    const states = ["VALIDATING", errors.length === 0 ? "VALIDATED" : "FAILED"];
    this.#deployments.push({ directory, errors, states });
    return [201, id, "text/plain"];
  }

  #errorsOf(pom: string): readonly string[] {
    const text = readFileSync(pom, "utf8");
    const errors = POM_ELEMENTS.filter((name) => !text.includes(`<${name}>`)).map((name) => `${pom} has no ${name}`);
    for (const suffix of [".pom", ".jar", "-sources.jar", "-javadoc.jar"]) {
      const file = pom.replace(/\.pom$/u, suffix);
      for (const hash of ["md5", "sha1"]) {
        const stated = existsSync(`${file}.${hash}`) ? readFileSync(`${file}.${hash}`, "utf8") : "";
        if (stated !== createHash(hash).update(readFileSync(file)).digest("hex")) errors.push(`${file}: bad ${hash}`);
      }
      const { status } = spawnSync("gpgv", ["--keyring", this.keyring, `${file}.asc`, file]);
      if (status !== 0) errors.push(`${file}: cannot verify the signature`);
    }
    return errors;
  }

  #publishMaven(deployment: Deployment): Reply {
    if (deployment.states[0] !== "VALIDATED") return [400, "{}"];
    for (const path of globSync("**/*.{pom,jar,md5,sha1}", { cwd: deployment.directory }).toSorted()) {
      this.#add(`/maven/${path}`, readFileSync(join(deployment.directory, path)));
    }
    deployment.states = ["PUBLISHING", "PUBLISHED"];
    return [204, ""];
  }
}
