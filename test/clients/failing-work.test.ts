/**
 * Runs each documented example that starts background work, in two pods. The stand-in for that work reports `working`,
 * and fails when it reads a line from standard input.
 */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { recipe } from "../support/chart/recipes.ts";
import { runMain } from "../process/support/command.ts";
import { startDevGroup } from "../process/support/dev-group.ts";
import { missingProgram } from "../support/example-worker.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { expectWithin } from "../support/timeout.ts";
import { Driver } from "./driver.ts";
import { compileProgram } from "./java.ts";
import { driverPath, type Language } from "./languages.ts";

const CLIENTS = join(import.meta.dirname, "..", "..", "clients");
const WORKING = JSON.stringify('{"seen":"working"}');
const TAKEOVER_MS = 5_000;

const PYTHON = `
import sys, threading, types, tenure

def start_consumer(token=None, on_error=lambda error: None):
    def consume():
        print(${WORKING}, flush=True)
        input()
        on_error(OSError("the consumer has stopped"))
    thread = threading.Thread(target=consume, daemon=True)
    thread.stop = thread.join
    thread.start()
    return thread

consumer = types.SimpleNamespace(start=start_consumer, stop=lambda: None)
sys.modules["myapp"] = types.SimpleNamespace(start_scheduler=consumer.start, stop_scheduler=consumer.stop)
serve = threading.Event().wait
`;

const HUNG_PYTHON = `
import json, sys, threading, types, tenure

time = types.SimpleNamespace(now=0, monotonic=lambda: time.now)

def process_batch(hold):
    print(${WORKING}, flush=True)
    threading.Event().wait()

${recipe("progress", "docs/operations/production.md")}
def serve_probes():
    for _ in sys.stdin:
        time.now += 40
        print(json.dumps({"seen": "alive" if is_alive() else "hung"}), flush=True)

threading.Thread(target=serve_probes, daemon=True).start()
tenure.run(work)
`;

const TYPESCRIPT = `
import { elect } from ${JSON.stringify(join(CLIENTS, "typescript/src/index.ts"))};
const app = { get() {} };
const scheduler = {
  start({ onError }) {
    console.log(${WORKING});
    process.stdin.once("data", () => onError(new Error("the consumer has stopped")));
  },
  stop() {},
};
${recipe("elect", "clients/typescript/README.md")}`;

const GO = `package main
import ("context"; "errors"; "fmt"; "sync"; tenure "example.com/tenure/clients/go")
func compact(context.Context, int64) error {
  fmt.Println(${WORKING})
  fmt.Scanln(new(string))
  return errors.New("the consumer has stopped")
}
func serve(ctx context.Context) error {
  ${recipe("elect", "clients/go/README.md")}
  select {}
}
func main() { panic(serve(context.Background())) }`;

const JAVA = `
import tenure.*;
class Compactor {
  void start(long token, java.util.function.Consumer<Throwable> onError) {
    Thread thread = new Thread(() -> {
      System.out.println(${WORKING});
      new java.util.Scanner(System.in).nextLine();
      throw new IllegalStateException("the consumer has stopped");
    });
    thread.setUncaughtExceptionHandler((t, cause) -> onError.accept(cause));
    thread.start();
  }
  void stop() {}
  public static void main(String[] args) throws InterruptedException {
    Compactor compactor = new Compactor();
    ${recipe("elect", "clients/java/README.md")}
    Thread.currentThread().join();
  }
}`;

function python(name: string, source: string): Language {
  return { name, needs: ["python3"], command: () => ["python3", "-c", PYTHON + source] };
}

const EXAMPLES: readonly Language[] = [
  python("python elect", recipe("elect", "docs/reference/libraries.md").replace("election.close()", "serve()")),
  python("python run", `${recipe("consumer", "clients/python/README.md")}tenure.run(work)`),
  python("gunicorn", `${recipe("gunicorn", "clients/python/README.md")}post_worker_init(consumer)\nserve()`),
  { name: "typescript", needs: [], command: () => [process.execPath, "--input-type=module", "-e", TYPESCRIPT] },
  {
    name: "go",
    needs: ["go"],
    command(directory) {
      const program = join(directory, "compactor");
      writeFileSync(`${program}.go`, GO);
      execFileSync("go", ["build", "-o", program, `${program}.go`], { cwd: join(CLIENTS, "go") });
      return [program];
    },
  },
  {
    name: "java",
    needs: ["javac"],
    command(directory) {
      const source = join(directory, "Compactor.java");
      writeFileSync(source, JAVA);
      return compileProgram(source);
    },
  },
];

function start(command: readonly string[], url = ""): Driver {
  const driver = new Driver(command, url, { PYTHONPATH: join(CLIENTS, "python/src") });
  onTestFinished(() => driver.kill("SIGKILL"));
  return driver;
}

it.for(EXAMPLES)("another pod takes over when the work of the example for $name fails", async (example, context) => {
  const missing = missingProgram(example.needs);
  context.skip(missing !== null, `needs ${missing}`);
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  const command = example.command(directory.path);
  const { urls } = await startDevGroup(["--replicas=2"]);

  const leader = start(command, urls[0]);
  expect(await leader.next(), leader.stderr).toEqual({ seen: "working" });
  const standby = start(command, urls[1]);
  const members = urls.map(() => ({ voter: true, wantsLeadership: true }));
  await expect.poll(async () => (await fetch(`${urls[0]}cluster`)).json()).toMatchObject({ members });
  expect(standby.hasEvent).toBe(false);

  const failedMs = performance.now();
  leader.send("fails");
  expect(await standby.next(), leader.stderr).toEqual({ seen: "working" });
  expectWithin("the takeover", performance.now() - failedMs, TAKEOVER_MS);
  await expect.poll(() => leader.stderr).toContain("the consumer has stopped");
});

it("the documented liveness check fails only in a hung leader, and killing it moves the work", async (context) => {
  const missing = missingProgram(["python3"]);
  context.skip(missing !== null, `needs ${missing}`);
  const command = ["python3", "-c", HUNG_PYTHON];
  const { urls } = await startDevGroup(["--replicas=2"]);
  const probe = (driver: Driver): Promise<unknown> => {
    driver.send("probes");
    return driver.next();
  };

  const leader = start(command, urls[0]);
  expect(await leader.next(), leader.stderr).toEqual({ seen: "working" });
  const standby = start(command, urls[1]);
  const members = urls.map(() => ({ voter: true, wantsLeadership: true }));
  await expect.poll(async () => (await fetch(`${urls[0]}cluster`)).json()).toMatchObject({ members });
  expect([await probe(leader), await probe(standby)]).toEqual([{ seen: "alive" }, { seen: "alive" }]);

  leader.kill("SIGTERM");
  // Each probe advances the clock of its process by 40 s.
  expect([await probe(leader), await probe(standby)]).toEqual([{ seen: "hung" }, { seen: "alive" }]);
  leader.kill("SIGKILL");
  expect(await standby.next(), standby.stderr).toEqual({ seen: "working" });
  expect(await probe(standby)).toEqual({ seen: "alive" });
});

it("every pod reports its failing callback, and a healthy pod does not wait for their pauses", async () => {
  const command = [process.execPath, driverPath("driver.ts")];
  const { urls } = await startDevGroup(["--replicas=3"]);
  const healthy = start(command, urls[0]);
  const failing = urls.slice(1).map((url) => ({ url, driver: start(command, url) }));
  for (const { driver } of failing) driver.send("elects", { throws: true });

  for (const { url, driver } of failing) {
    await expect.poll(() => driver.stderr).toContain("rejoining the election in 15 s");
    const { stdout } = await runMain(["status"], { TENURE_HTTP_PORT: new URL(url).port });
    expect(stdout).toMatch(/trouble +this pod's application has failed \d+ times as the leader/u);
  }

  const startedMs = performance.now();
  healthy.send("elects");
  expect(await healthy.next()).toMatchObject({ seen: "elected" });
  expectWithin("the takeover", performance.now() - startedMs, TAKEOVER_MS);
});
