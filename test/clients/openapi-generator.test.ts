/**
 * Generates clients from openapi.yaml with OpenAPI Generator, and calls a sidecar with each. With the options that the
 * manual gives, they must also accept the responses of a later version.
 */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, request, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text as readText } from "node:stream/consumers";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { installPython, pythonWith } from "../../scripts/python.ts";
import { missingProgram } from "../support/example-worker.ts";
import { LocalGroup } from "../support/local-group.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";

const ROOT = join(import.meta.dirname, "..", "..");
/** Maven cannot resolve 7.29. */
const GENERATOR_VERSION = "7.27.0";
const PYTHON_PACKAGES = ["pydantic==2.14.4", "python-dateutil==4.0.0", "urllib3==2.8.1"];

/** Each program acquires a lock, is denied it under another client ID, revokes it, and reads the operator routes. */
const EXPECTED = "acquired true\ndenied other-process\nrevoked true\nmember app-0\njobs 0\n";

const PYTHON = `import sys
import openapi_client as api
name = sys.argv[2]
client = api.ApiClient(api.Configuration(host=sys.argv[1]))
locks, group = api.NamedLocksApi(client), api.GroupApi(client)
held = locks.ask_for_lock(name, client="a", var_try="30s")
print("acquired", str(held.token > 2**32).lower())
try:
    locks.ask_for_lock(name, client="b", var_try="1s")
except api.ApiException as error:
    print("denied", error.data.actual_instance.reason)
print("revoked", str(group.revoke(api.RevokeRequest(name=name, token=held.token)).revoked).lower())
print("member", group.get_cluster().members[0].name)
print("jobs", len(group.get_jobs().jobs))
`;

const GO = `package main
import ("context"; "fmt"; "os"; api "github.com/GIT_USER_ID/GIT_REPO_ID")
func must[T any](value T, _ any, err error) T { if err != nil { panic(err) }; return value }
func main() {
  config, ctx, name := api.NewConfiguration(), context.Background(), os.Args[2]
  config.Servers[0].URL = os.Args[1]
  client := api.NewAPIClient(config)
  locks, group := client.NamedLocksAPI, client.GroupAPI
  held := must(locks.AskForLock(ctx, name).Client("a").Try("30s").Execute())
  fmt.Println("acquired", held.Token > 1<<32)
  _, _, err := locks.AskForLock(ctx, name).Client("b").Try("1s").Execute()
  fmt.Println("denied", err.(*api.GenericOpenAPIError).Model().(api.LockUnavailable).LockNotHeld.Reason)
  request := api.NewRevokeRequest(name)
  request.SetToken(held.Token)
  fmt.Println("revoked", must(group.Revoke(ctx).RevokeRequest(*request).Execute()).Revoked)
  fmt.Println("member", must(group.GetCluster(ctx).Execute()).Members[0].Name)
  fmt.Println("jobs", len(must(group.GetJobs(ctx).Execute()).Jobs))
}
`;

/** Without the generated decoders, the model of a 503 response stays empty, so this variant decodes the body. */
const TOLERANT_GO = GO.replace('"fmt";', '"encoding/json"; "fmt";').replace(
  /fmt\.Println\("denied".*/u,
  `var denial api.LockNotHeld
  if err := json.Unmarshal(err.(*api.GenericOpenAPIError).Body(), &denial); err != nil { panic(err) }
  fmt.Println("denied", denial.Reason)`,
);

const TYPESCRIPT = `import * as api from "./index";
export async function main(basePath: string, name: string) {
  const config = new api.Configuration({ basePath });
  const [locks, group] = [new api.NamedLocksApi(config), new api.GroupApi(config)];
  const { token } = await locks.askForLock({ lock: name, client: "a", _try: "30s" });
  console.log("acquired", token > 2 ** 32);
  const error = await locks.askForLock({ lock: name, client: "b", _try: "1s" }).catch((error) => error);
  console.log("denied", (api.LockUnavailableFromJSON(await error.response.json()) as api.LockNotHeld).reason);
  console.log("revoked", (await group.revoke({ revokeRequest: { name, token } })).revoked);
  console.log("member", (await group.getCluster()).members[0].name);
  console.log("jobs", (await group.getJobs()).jobs.length);
}
`;

const NEW_FIELD = "addedLater";

/** Returns the option that the documentation gives for a generator. */
function documentedOption(generator: string): Record<string, string> {
  const page = readFileSync(join(ROOT, "docs", "reference", "writing-a-client.md"), "utf8");
  const [, name, value] =
    new RegExp(String.raw`^\| \x60${generator}\x60 \| \x60(\w+)=(\w+)\x60`, "mu").exec(page) ?? [];
  if (name === undefined || value === undefined) throw new Error(`the manual has no option for ${generator}`);
  return { [name]: value };
}

function withNewFields(json: string): string {
  const isObject = (value: unknown): value is object =>
    typeof value === "object" && value !== null && !Array.isArray(value);
  const extend = (_key: string, value: unknown): unknown => (isObject(value) ? { ...value, [NEW_FIELD]: 1 } : value);
  return JSON.stringify(JSON.parse(json, extend));
}

/** Imitates a later version of the sidecar at `url`, by adding a field to every object of every response. */
async function startLaterVersion(url: string): Promise<Server> {
  async function forward(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const forwarded = request(`${url}${incoming.url}`, { method: incoming.method, headers: incoming.headers });
    const [response] = (await once(incoming.pipe(forwarded), "response")) as [IncomingMessage];
    const body = withNewFields(await readText(response));
    outgoing.writeHead(response.statusCode ?? 502, { "content-type": "application/json" }).end(body);
  }

  const server = createServer((incoming, outgoing) => {
    forward(incoming, outgoing).catch((error: unknown) => outgoing.writeHead(502).end(String(error)));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server;
}

const missing = missingProgram(["java", "mvn", "go", "python3"]);

describe.skipIf(missing !== null)(`OpenAPI Generator${missing === null ? "" : ` (needs ${missing})`}`, () => {
  let directory: TemporaryDirectory;
  let group: LocalGroup | undefined;
  let laterVersion: Server | undefined;
  let url = "";
  let laterUrl = "";

  /** Returns the standard output. If the command fails, the error contains all of its output. */
  async function run(folder: string, program: string, ...args: readonly string[]): Promise<string> {
    const options = { cwd: join(directory.path, folder), env: { ...process.env, FORCE_COLOR: "0" } };
    try {
      return (await promisify(execFile)(program, args, options)).stdout;
    } catch (error) {
      throw new Error(`${String(error)}\n${(error as { readonly stdout?: string }).stdout ?? ""}`, { cause: error });
    }
  }

  const write = (file: string, text: string): void => writeFileSync(join(directory.path, file), text);

  /** Returns the name of the configuration file. */
  function configure(folder: string, generatorName: string, additionalProperties: Record<string, string> = {}): string {
    const inputSpec = join(ROOT, "openapi.yaml");
    const outputDir = join(directory.path, folder);
    write(`${folder}.json`, JSON.stringify({ inputSpec, generatorName, outputDir, additionalProperties }));
    return `${folder}.json`;
  }

  /** With its option, the Go generator imports `fmt` into some files that do not use it. */
  function removeUnusedImports(folder: string): void {
    for (const name of globSync("*.go", { cwd: join(directory.path, folder) })) {
      const source = readFileSync(join(directory.path, folder, name), "utf8");
      if (!source.includes("fmt.")) write(join(folder, name), source.replace('\t"fmt"\n', ""));
    }
  }

  beforeAll(async () => {
    directory = await createTemporaryDirectory();
    const artifact = `-Dartifact=org.openapitools:openapi-generator-cli:${GENERATOR_VERSION}`;
    await run(".", "mvn", "--batch-mode", "--quiet", "dependency:copy", artifact, "-DoutputDirectory=.");
    const configs = [
      configure("python", "python"),
      configure("go", "go"),
      configure("typescript-fetch", "typescript-fetch"),
      configure("tolerant-go", "go", documentedOption("go")),
    ];
    const jar = `openapi-generator-cli-${GENERATOR_VERSION}.jar`;
    await run(".", "java", "-XX:TieredStopAtLevel=1", "-jar", jar, "batch", "--threads=1", ...configs);
    group = await LocalGroup.start({ size: 1 });
    url = `http://127.0.0.1:${group.member("app-0").ports.api}`;
    laterVersion = await startLaterVersion(url);
    laterUrl = `http://127.0.0.1:${(laterVersion.address() as AddressInfo).port}`;
  });

  afterAll(async () => {
    laterVersion?.close();
    await group?.stop();
    await directory.remove();
  });

  it("produces a working Python client, which accepts new fields without an option", async (context) => {
    const skipReason = await installPython(PYTHON_PACKAGES);
    context.skip(skipReason !== null, skipReason ?? "");
    const call = async (sidecar: string, lock: string): Promise<string> =>
      run("python", pythonWith(PYTHON_PACKAGES), "-c", PYTHON, sidecar, lock);

    expect(await call(url, "python")).toBe(EXPECTED);
    expect(await call(laterUrl, "later-python")).toBe(EXPECTED);
  });

  it("produces a working Go client, which accepts new fields with its option", async () => {
    write("go/docs/main.go", GO);
    write("tolerant-go/docs/main.go", TOLERANT_GO);
    removeUnusedImports("tolerant-go");
    const call = async (folder: string, sidecar: string, lock: string): Promise<string> =>
      run(folder, "go", "run", "-mod=mod", "docs/main.go", sidecar, lock);

    expect(await call("go", url, "go")).toBe(EXPECTED);
    await expect(call("go", laterUrl, "strict-go")).rejects.toThrow(NEW_FIELD);
    expect(await call("tolerant-go", laterUrl, "tolerant-go")).toBe(EXPECTED);
  });

  it("produces a working TypeScript client, which accepts new fields without an option", async () => {
    write("typescript-fetch/main.ts", TYPESCRIPT);
    const tsc = join(ROOT, "node_modules", ".bin", "tsc");
    await run("typescript-fetch", tsc, "--strict", "--module", "node16", "--outDir", "out", "main.ts");
    const program = 'require("./out/main.js").main(process.argv[1], process.argv[2])';
    const call = async (sidecar: string, lock: string): Promise<string> =>
      run("typescript-fetch", process.execPath, "-e", program, sidecar, lock);

    expect(await call(url, "ts")).toBe(EXPECTED);
    expect(await call(laterUrl, "later-ts")).toBe(EXPECTED);
  });
});
