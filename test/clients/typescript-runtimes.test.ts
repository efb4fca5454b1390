/** Runs the compiled TypeScript client against a real sidecar, in each module format that its README lists. */
import { execFile } from "node:child_process";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { build } from "esbuild";
import { beforeAll, expect, it } from "vitest";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { LocalGroup } from "../support/local-group.ts";
import { WAIT_TIMEOUT_MS } from "../support/timeout.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const CLIENT = join(ROOT, "clients", "typescript");
const run = promisify(execFile);

const IMPORTS = "{ elect, TenureError, tryRun, withLock }";
/**
 * The fake is loaded with `require` in every format, so it takes effect only if both loaders share one client. The
 * event loop is blocked until after the deadline, because the sidecar then has the longest time to respond.
 */
const PROGRAM = `
async function main(name) {
  const nested = () => withLock(name, () => {}, { timeoutMs: 0 });
  console.log(await withLock(name, nested).catch((error) => error instanceof TenureError));
  await new Promise((resolve) => {
    const election = elect({ onElected: () => (console.log(election.isLeader), resolve(election.close())) });
  });
  const options = { due: Date.now(), retryFailed: true };
  const fail = () => Promise.reject(new Error("failed"));
  console.log(await tryRun(name, fail, options).catch(({ message }) => message));
  console.log(await tryRun(name, () => {}, options), await tryRun(name, () => {}, options));
  const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4_500);
  console.log(await withLock(name + "-blocked", (hold) => (block(), hold.lost.aborted)));
  FakeSidecar.install();
  console.log(await withLock(name, ({ token }) => token));
}
main(process.argv[2]);
`;
const FILES = {
  "fake.cjs": 'exports.FakeSidecar = require("tenure-client/testing").FakeSidecar;',
  "app.cjs": `const ${IMPORTS} = require("tenure-client"), { FakeSidecar } = require("./fake.cjs");${PROGRAM}`,
  "app.mjs": `import ${IMPORTS} from "tenure-client"; import { FakeSidecar } from "./fake.cjs";${PROGRAM}`,
};

const defer = cleanUpAfterAll();
let group: LocalGroup;
beforeAll(async () => {
  group = await LocalGroup.create({ size: 1 });
  defer(() => group.stop());
  const { directory } = group;
  const installed = join(directory, "node_modules", "tenure-client");
  const dist = join(installed, "dist");
  await run(join(ROOT, "node_modules", ".bin", "tsc"), ["--project", CLIENT, "--outDir", dist]);
  await run(process.execPath, [join(CLIENT, "postbuild.mjs"), dist]);
  cpSync(join(CLIENT, "package.json"), join(installed, "package.json"));
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(directory, name), text);
  const options = { entryPoints: [join(directory, "app.mjs")], bundle: true, minify: true, platform: "node" as const };
  await build({ ...options, format: "cjs", outfile: join(directory, "bundle.cjs") });
  await build({ ...options, format: "esm", outfile: join(directory, "bundle.mjs") });
  await group.startMember("app-0");
  await group.untilFormed();
});

it.for(["app.cjs", "app.mjs", "bundle.cjs", "bundle.mjs"])(
  "%s runs a mutex, an election, a job and a blocking check",
  async (file) => {
    const env = { ...process.env, TENURE_URL: `127.0.0.1:${group.member("app-0").ports.api}` };
    const options = { env, timeout: WAIT_TIMEOUT_MS, killSignal: "SIGKILL" } as const;
    const { stdout, stderr } = await run(process.execPath, [join(group.directory, file), file], options);
    expect(stderr).toBe("");
    expect(stdout).toBe("true\ntrue\nfailed\ntrue false\nfalse\n1\n");
  },
);

it("has declarations that compile under the compiler's defaults", async () => {
  const program = `import { elect, tryRun, watchLeader } from "tenure-client";
    import { FakeSidecar } from "tenure-client/testing";
    using sidecar = FakeSidecar.install();
    using watch = watchLeader();
    await using election = elect();
    await tryRun("report", (hold) => hold.lost.aborted, { due: { epochMilliseconds: 0 } });`;
  writeFileSync(join(group.directory, "typed.mts"), program);
  const tsc = join(ROOT, "node_modules", ".bin", "tsc");
  const { stdout } = await run(tsc, ["--noEmit", "typed.mts"], { cwd: group.directory }).catch(
    (error: unknown) => error as { readonly stdout: string },
  );
  expect(stdout).toBe("");
});
