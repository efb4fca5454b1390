/** Generates clients from openapi.yaml with the default options of OpenAPI Generator, and calls a sidecar with each. */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { installPython, pythonWith } from "../process/support/python-packages.ts";
import { missingProgram } from "../support/example-worker.ts";
import { LocalGroup } from "../support/local-group.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const GENERATOR_VERSION = "7.27.0";
const PYTHON_PACKAGES = ["pydantic==2.14.4", "python-dateutil==4.0.0", "urllib3==2.8.1"];

/** Each program acquires a lock, is denied it under another client ID, revokes it, and reads the operator routes. */
const EXPECTED = "acquired true\ndenied other-process\nrevoked true\nmember app-0\njobs 0\n";

const PYTHON = `import sys
import openapi_client as api
client = api.ApiClient(api.Configuration(host=sys.argv[1]))
locks, group = api.NamedLocksApi(client), api.GroupApi(client)
held = locks.ask_for_lock("python", client="a", var_try="30s")
print("acquired", str(held.token > 2**32).lower())
try:
    locks.ask_for_lock("python", client="b", var_try="1s")
except api.ApiException as error:
    print("denied", error.data.actual_instance.reason)
print("revoked", str(group.revoke(api.RevokeRequest(name="python", token=held.token)).revoked).lower())
print("member", group.get_cluster().members[0].name)
print("jobs", len(group.get_jobs().jobs))
`;

const GO = `package main
import ("context"; "fmt"; "os"; api "github.com/GIT_USER_ID/GIT_REPO_ID")
func must[T any](value T, _ any, err error) T { if err != nil { panic(err) }; return value }
func main() {
  config, ctx := api.NewConfiguration(), context.Background()
  config.Servers[0].URL = os.Args[1]
  client := api.NewAPIClient(config)
  locks, group := client.NamedLocksAPI, client.GroupAPI
  held := must(locks.AskForLock(ctx, "go").Client("a").Try("30s").Execute())
  fmt.Println("acquired", held.Token > 1<<32)
  _, _, err := locks.AskForLock(ctx, "go").Client("b").Try("1s").Execute()
  fmt.Println("denied", err.(*api.GenericOpenAPIError).Model().(api.LockUnavailable).LockNotHeld.Reason)
  request := api.NewRevokeRequest("go")
  request.SetToken(held.Token)
  fmt.Println("revoked", must(group.Revoke(ctx).RevokeRequest(*request).Execute()).Revoked)
  fmt.Println("member", must(group.GetCluster(ctx).Execute()).Members[0].Name)
  fmt.Println("jobs", len(must(group.GetJobs(ctx).Execute()).Jobs))
}
`;

const TYPESCRIPT = `import * as api from "./index";
export async function main(basePath: string) {
  const config = new api.Configuration({ basePath });
  const [locks, group] = [new api.NamedLocksApi(config), new api.GroupApi(config)];
  const { token } = await locks.askForLock({ lock: "ts", client: "a", _try: "30s" });
  console.log("acquired", token > 2 ** 32);
  const error = await locks.askForLock({ lock: "ts", client: "b", _try: "1s" }).catch((error) => error);
  console.log("denied", (api.LockUnavailableFromJSON(await error.response.json()) as api.LockNotHeld).reason);
  console.log("revoked", (await group.revoke({ revokeRequest: { name: "ts", token } })).revoked);
  console.log("member", (await group.getCluster()).members[0].name);
  console.log("jobs", (await group.getJobs()).jobs.length);
}
`;

const missing = missingProgram(["java", "mvn", "go", "python3"]);

describe.skipIf(missing !== null)(`OpenAPI Generator${missing === null ? "" : ` (needs ${missing})`}`, () => {
  let directory: TemporaryDirectory;
  let group: LocalGroup | undefined;
  let url = "";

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

  beforeAll(async () => {
    directory = await createTemporaryDirectory();
    const artifact = `-Dartifact=org.openapitools:openapi-generator-cli:${GENERATOR_VERSION}`;
    await run(".", "mvn", "--batch-mode", "--quiet", "dependency:copy", artifact, "-DoutputDirectory=.");
    const configs = ["python", "go", "typescript-fetch"].map((generatorName) => {
      const outputDir = join(directory.path, generatorName);
      write(
        `${generatorName}.json`,
        JSON.stringify({ inputSpec: join(ROOT, "openapi.yaml"), generatorName, outputDir }),
      );
      return `${generatorName}.json`;
    });
    const jar = `openapi-generator-cli-${GENERATOR_VERSION}.jar`;
    await run(".", "java", "-XX:TieredStopAtLevel=1", "-jar", jar, "batch", "--threads=1", ...configs);
    group = await LocalGroup.start({ size: 1 });
    url = `http://127.0.0.1:${group.member("app-0").ports.api}`;
  });

  afterAll(async () => {
    await group?.stop();
    await directory.remove();
  });

  it("produces a working Python client", async (context) => {
    const skipReason = await installPython(PYTHON_PACKAGES);
    context.skip(skipReason !== null, skipReason ?? "");
    expect(await run("python", pythonWith(PYTHON_PACKAGES), "-c", PYTHON, url)).toBe(EXPECTED);
  });

  it("produces a working Go client", async () => {
    write("go/docs/main.go", GO);
    expect(await run("go", "go", "run", "-mod=mod", "docs/main.go", url)).toBe(EXPECTED);
  });

  it("produces a working TypeScript client", async () => {
    write("typescript-fetch/main.ts", TYPESCRIPT);
    const tsc = join(ROOT, "node_modules", ".bin", "tsc");
    await run("typescript-fetch", tsc, "--strict", "--module", "node16", "--outDir", "out", "main.ts");
    const program = 'require("./out/main.js").main(process.argv[1])';
    expect(await run("typescript-fetch", process.execPath, "-e", program, url)).toBe(EXPECTED);
  });
});
