/** Flags and settings of earlier versions, on a sidecar of today. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { TenureError } from "../../../src/base/errors.ts";
import type { Settings } from "../../../src/config/variables.ts";
import { FLAGS } from "../../../src/compat/deprecations.ts";
import { type LegacyOptions, parseInvocation } from "../../../src/compat/invocation.ts";
import { MemoryGroupLease } from "../../simulation/ports/memory-group-lease.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";

let directory = "";
beforeEach(async () => {
  const temporary = await createTemporaryDirectory();
  directory = temporary.path;
  onTestFinished(() => temporary.remove());
});

type Texts = Readonly<Record<string, string>>;

/** The least that started a sidecar in a cluster. */
const BASE: Texts = {
  TENURE_SERVICE: "app-peers.default.svc.cluster.local",
  TENURE_REPLICAS: "3",
  TENURE_DATA_DIR: "/data",
  TENURE_INSECURE_PEERS: "true",
  KUBERNETES_SERVICE_HOST: "10.96.0.1",
};

function sidecar(argv: readonly string[], env: Texts = BASE): { settings: Settings; inheritance: LegacyOptions } {
  const meaning = parseInvocation(argv, env, "app-0");
  if (meaning.kind !== "sidecar") throw new Error(JSON.stringify(meaning));
  return meaning;
}

describe("a setting without an effect", () => {
  it("is told with what took its place", () => {
    const { inheritance } = sidecar([], { ...BASE, TENURE_STORAGE: "persistent" });
    expect(inheritance.ignored).toEqual([
      { setting: "TENURE_REPLICAS", instead: expect.stringContaining("pods join by themselves") as string },
      { setting: "TENURE_STORAGE", instead: expect.stringContaining("emptyDir") as string },
    ]);
    expect(inheritance.replicas).toBe(3);
  });

  it("hides no fault", () => {
    const meaning = parseInvocation([], { ...BASE, TENURE_REPLICA: "3", TENURE_LEASE_DURATION: "2" }, "app-0");
    const names = ["TENURE_REPLICA", "TENURE_LEASE_DURATION"];
    expect(meaning).toMatchObject({ kind: "faults", faults: names.map((name) => ({ name })) });
  });
});

describe("flags", () => {
  it("stand for their variables, and win over them", () => {
    const args = "--name db-1 --lease-duration=3s --priority 1 --priority 2 --group= --insecure-peers";
    const { settings } = sidecar(args.split(" "), { ...BASE, TENURE_NAME: "db-0", TENURE_GROUP: "orders" });
    expect(settings).toMatchObject({ name: "db-1", leaseDurationMs: 3_000, priority: 2, group: "orders" });
  });

  it("may follow `run`, or stand alone without a value", () => {
    const env = { ...BASE, TENURE_INSECURE_PEERS: "" };
    expect(sidecar(["run", "--insecure-peers", "--log-level", "debug"], env).settings).toMatchObject({
      insecurePeers: true,
      logLevel: "debug",
    });
  });

  it("that are mistaken are told together with the settings", () => {
    const meaning = parseInvocation(["run", "--nmae", "--http-port=x", "stray", "--name"], BASE, "app-0");
    const names = ["--nmae", "stray", "--name", "TENURE_HTTP_PORT"];
    expect(meaning).toMatchObject({ kind: "faults", faults: names.map((name) => ({ name })) });
  });

  it("ask for help wherever they stand", () => {
    expect(parseInvocation(["--name", "app-0", "--help"], BASE, "app-0")).toEqual({ kind: "command" });
    for (const line of ["status --json", "--json status", "members", "help"]) {
      expect(parseInvocation(line.split(" "), BASE, "app-0"), line).toEqual({ kind: "command" });
    }
  });

  it("are all there", () => {
    expect(FLAGS.size).toBe(23);
  });
});

it("takes values as they were written", () => {
  const { settings } = sidecar([], { ...BASE, TENURE_OPS_HOST: "[::1]", TENURE_DRAIN_TIMEOUT: "0.0" });
  expect(settings).toMatchObject({ opsHost: "::1", drainTimeoutMs: 0 });
});

describe("a group outside of Kubernetes without a group lease", () => {
  const start = (name: string, replicas: string, data = directory): ReturnType<typeof sidecar> =>
    sidecar([], {
      TENURE_SERVICE: "app-peers.test",
      TENURE_REPLICAS: replicas,
      TENURE_INSECURE_PEERS: "true",
      TENURE_NAME: name,
      TENURE_DATA_DIR: join(data, name),
    });
  const isOpen = async ({ inheritance }: ReturnType<typeof sidecar>): Promise<boolean> => {
    const guarded = inheritance.guard?.(new MemoryGroupLease().connect());
    try {
      return (await guarded?.read()) === null;
    } catch (error) {
      expect(error).toBeInstanceOf(TenureError);
      return false;
    }
  };

  it("has one beside the data directories, once all first pods have started there", async () => {
    const pods = [start("app-0", "3"), start("app-1", "3")];
    for (const { settings } of pods) {
      expect(settings.groupLease).toEqual({ kind: "file", path: join(directory, "app-peers.group-lease") });
    }
    expect([await isOpen(start("app-0", "3")), await isOpen(start("app-1", "3"))]).toEqual([false, false]);
    expect(await isOpen(start("app-2", "3"))).toBe(true);
    expect(await isOpen(start("app-0", "3"))).toBe(true);
    expect(readdirSync(join(directory, "app-peers.group-lease"))).toEqual(["app-0.pod", "app-1.pod", "app-2.pod"]);
  });

  it("never has a holder in two places", async () => {
    const other = join(directory, "another-machine");
    expect(await isOpen(start("app-0", "2"))).toBe(false);
    expect(await isOpen(start("app-1", "2", other))).toBe(false);
    expect(await isOpen(start("app-0", "2"))).toBe(false);
  });

  it("of one pod has one at once; a later pod waits for the first", async () => {
    expect(await isOpen(start("app-1", "1"))).toBe(false);
    expect(await isOpen(start("app-0", "1"))).toBe(true);
  });

  it("keeps the group lease that it names", () => {
    const env = { ...BASE, KUBERNETES_SERVICE_HOST: "", TENURE_GROUP_LEASE: "file:/run/group" };
    const { settings, inheritance } = sidecar([], env);
    expect(settings.groupLease).toEqual({ kind: "file", path: "/run/group" });
    expect(inheritance.guard).toBeUndefined();
  });

  it("is still asked for one where nothing says how many pods there are", () => {
    const meaning = parseInvocation([], { ...BASE, KUBERNETES_SERVICE_HOST: "", TENURE_REPLICAS: "" }, "app-0");
    expect(meaning).toMatchObject({ kind: "faults", faults: [{ name: "TENURE_GROUP_LEASE" }] });
  });
});
