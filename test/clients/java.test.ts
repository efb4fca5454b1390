/** Behavior that is specific to the Java client and its ShedLock provider. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { describe, expect, it, onTestFinished } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { FakeSidecar, type ReleaseRecord, type Transport } from "./fake-sidecar.ts";
import { compileJava } from "./languages.ts";
import { retryTimeouts } from "../support/safety.ts";

retryTimeouts();

const EXAMPLE = "expected an address such as http://127.0.0.1:4040";
const COPY = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies";
const SHEDLOCK = `<project>
  <modelVersion>4.0.0</modelVersion><groupId>app</groupId><artifactId>app</artifactId><version>1</version>
  <dependencies><dependency>
    <groupId>net.javacrumbs.shedlock</groupId><artifactId>shedlock-core</artifactId><version>7.9.0</version>
  </dependency></dependencies>
</project>`;
const TIMEOUT_MS = 240_000;

async function createDirectory(): Promise<string> {
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  return directory.path;
}

/** Starts a sidecar that grants the lock "job" with a new token after each release. */
async function startSidecar(resigned: ReleaseRecord[], transport: Transport): Promise<FakeSidecar> {
  const sidecar = await FakeSidecar.start((release) => {
    resigned.push(release);
    sidecar.play("holds", 7 + resigned.length);
  }, transport);
  onTestFinished(() => sidecar.close());
  sidecar.lock = "job";
  sidecar.play("holds", 7);
  return sidecar;
}

async function run([program = "", ...args]: readonly string[], url: string): Promise<{ out: string; status: unknown }> {
  const child = spawn(program, args, {
    env: { ...process.env, TENURE_URL: url },
    stdio: ["ignore", "pipe", "inherit"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const closed = once(child, "close");
  const out = await text(child.stdout);
  const [status] = (await closed) as unknown[];
  return { out, status };
}

const describeWithJava = describe.skipIf(missingProgram(["javac"]) !== null);

describeWithJava.each(["session", "polling"] as const)("the client for Java, over %s (needs javac)", (transport) => {
  it("holds, extends and releases job locks", { timeout: TIMEOUT_MS }, async () => {
    const resigned: ReleaseRecord[] = [];
    const sidecar = await startSidecar(resigned, transport);
    const program = compileJava(await createDirectory(), "Jobs");
    const addresses = ["https://127.0.0.1:PORT", "127.0.0.1:PORTS", "127.0.0.1:9PORT"];
    const given = addresses.map((address) => address.replace("PORT", String(sidecar.port)));
    const { out, status } = await run([...program, ...given], sidecar.url);
    expect(out).toBe(`tenure: "${given[0]}" is not a valid http address; ${EXAMPLE}
tenure: "${given[1]}" is not a valid http address; ${EXAMPLE}
tenure: "${given[2]}" has no port from 1 to 65535; ${EXAMPLE}
another hold of the same thread: false
current: true
current after its end: null
extended: true
lost before its time: false
extended then: false
still interrupted: true
`);
    // The function calls System.exit, so the shutdown hook must not wait for it to return.
    expect(status).toBe(3);
    expect(resigned.slice(0, 2)).toMatchObject([
      { token: 7, kept: true },
      { token: 8, kept: false },
    ]);
  });

  it(
    "provides locks to ShedLock (needs Maven, and ShedLock from its registry)",
    { timeout: TIMEOUT_MS },
    async (context) => {
      context.skip(missingProgram(["mvn"]) !== null, "needs mvn");
      const directory = await createDirectory();
      writeFileSync(join(directory, "pom.xml"), SHEDLOCK);
      const copy = ["--batch-mode", "--quiet", COPY, "-DoutputDirectory=lib"];
      const copied = await promisify(execFile)("mvn", copy, { cwd: directory }).catch(() => null);
      context.skip(copied === null, "needs ShedLock, which Maven could not download");
      const resigned: ReleaseRecord[] = [];
      const sidecar = await startSidecar(resigned, transport);
      const { out, status } = await run(compileJava(directory, "Sheds", join(directory, "lib", "*")), sidecar.url);
      expect(out).toBe(`token 7
another job: false
lost when it is extended: false
after lockAtMostFor, the job goes on beside another one
`);
      expect(status).toBe(0);
      expect(resigned).toMatchObject([
        { token: 7, kept: true },
        { token: 8, keepMs: null },
      ]);
    },
  );
});
