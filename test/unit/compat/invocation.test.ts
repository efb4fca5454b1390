/** How legacy flags and settings are interpreted. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { TenureError } from "../../../src/base/errors.ts";
import type { Settings } from "../../../src/config/variables.ts";
import { FLAGS } from "../../../src/compat/deprecations.ts";
import { type LegacyOptions, parseInvocation } from "../../../src/compat/invocation.ts";
import { MemoryGroupLease } from "../../simulation/engine/ports/memory-group-lease.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";

let directory = "";
beforeEach(async () => {
  const temporary = await createTemporaryDirectory();
  directory = temporary.path;
  onTestFinished(() => temporary.remove());
});

type Variables = Readonly<Record<string, string>>;

/** The minimal legacy configuration in a cluster. */
const BASE: Variables = {
  TENURE_SERVICE: "app-peers.default.svc.cluster.local",
  TENURE_REPLICAS: "3",
  TENURE_DATA_DIR: "/data",
  TENURE_INSECURE_PEERS: "true",
  KUBERNETES_SERVICE_HOST: "10.96.0.1",
};

function sidecar(argv: readonly string[], env: Variables = BASE): { settings: Settings; legacy: LegacyOptions } {
  const invocation = parseInvocation(argv, env, "app-0");
  if (invocation.kind !== "sidecar") throw new Error(JSON.stringify(invocation));
  return invocation;
}

describe("a removed setting", () => {
  it("is reported with its replacement", () => {
    const { legacy } = sidecar([], { ...BASE, TENURE_STORAGE: "persistent" });
    expect(legacy.ignored).toEqual([
      { setting: "TENURE_REPLICAS", instead: expect.stringContaining("pods join the group automatically") as string },
      { setting: "TENURE_STORAGE", instead: expect.stringContaining("emptyDir") as string },
    ]);
    expect(legacy.replicas).toBe(3);
  });

  it("does not hide other configuration errors", () => {
    const invocation = parseInvocation([], { ...BASE, TENURE_REPLICA: "3", TENURE_LEASE_DURATION: "2" }, "app-0");
    const names = ["TENURE_REPLICA", "TENURE_LEASE_DURATION"];
    expect(invocation).toMatchObject({ kind: "faults", faults: names.map((name) => ({ name })) });
  });
});

describe("legacy flags", () => {
  it("override their variables", () => {
    const args = "--name db-1 --lease-duration=3s --priority 1 --priority 2 --group= --insecure-peers";
    const { settings } = sidecar(args.split(" "), { ...BASE, TENURE_NAME: "db-0", TENURE_GROUP: "orders" });
    expect(settings).toMatchObject({ name: "db-1", leaseDurationMs: 3_000, priority: 2, group: "orders" });
  });

  it("may follow `run`, and --insecure-peers needs no value", () => {
    const env = { ...BASE, TENURE_INSECURE_PEERS: "" };
    expect(sidecar(["run", "--insecure-peers", "--log-level", "debug"], env).settings).toMatchObject({
      insecurePeers: true,
      logLevel: "debug",
    });
  });

  it("are reported together with invalid settings if they are invalid", () => {
    const invocation = parseInvocation(["run", "--nmae", "--http-port=x", "stray", "--name"], BASE, "app-0");
    const names = ["--nmae", "stray", "--name", "TENURE_HTTP_PORT"];
    expect(invocation).toMatchObject({ kind: "faults", faults: names.map((name) => ({ name })) });
  });

  it("select a command if --help appears in any position", () => {
    expect(parseInvocation(["--name", "app-0", "--help"], BASE, "app-0")).toEqual({ kind: "command" });
    for (const line of ["status --json", "--json status", "members", "help"]) {
      expect(parseInvocation(line.split(" "), BASE, "app-0"), line).toEqual({ kind: "command" });
    }
  });

  it("include all 23 released flags", () => {
    expect(FLAGS.size).toBe(23);
  });
});

it("accepts legacy value formats", () => {
  const { settings } = sidecar([], { ...BASE, TENURE_OPS_HOST: "[::1]", TENURE_DRAIN_TIMEOUT: "0.0" });
  expect(settings).toMatchObject({ opsHost: "::1", drainTimeoutMs: 0 });
});

describe("the implicit group lease outside Kubernetes", () => {
  const start = (name: string, replicas: string, data = directory): ReturnType<typeof sidecar> =>
    sidecar([], {
      TENURE_SERVICE: "app-peers.test",
      TENURE_REPLICAS: replicas,
      TENURE_INSECURE_PEERS: "true",
      TENURE_NAME: name,
      TENURE_DATA_DIR: join(data, name),
    });
  const isOpen = async ({ legacy }: ReturnType<typeof sidecar>): Promise<boolean> => {
    const guarded = legacy.guard?.(new MemoryGroupLease().connect());
    try {
      return (await guarded?.read()) === null;
    } catch (error) {
      expect(error).toBeInstanceOf(TenureError);
      return false;
    }
  };

  it("is next to the data directories, and opens once all initial pods have started", async () => {
    const pods = [start("app-0", "3"), start("app-1", "3")];
    for (const { settings } of pods) {
      expect(settings.groupLease).toEqual({ kind: "file", path: join(directory, "app-peers.group-lease") });
    }
    expect([await isOpen(start("app-0", "3")), await isOpen(start("app-1", "3"))]).toEqual([false, false]);
    expect(await isOpen(start("app-2", "3"))).toBe(true);
    expect(await isOpen(start("app-0", "3"))).toBe(true);
    expect(readdirSync(join(directory, "app-peers.group-lease"))).toEqual(["app-0.pod", "app-1.pod", "app-2.pod"]);
  });

  it("stays closed if the pods do not share the directory", async () => {
    const other = join(directory, "another-machine");
    expect(await isOpen(start("app-0", "2"))).toBe(false);
    expect(await isOpen(start("app-1", "2", other))).toBe(false);
    expect(await isOpen(start("app-0", "2"))).toBe(false);
  });

  it("opens for a single replica as soon as the first pod starts", async () => {
    expect(await isOpen(start("app-1", "1"))).toBe(false);
    expect(await isOpen(start("app-0", "1"))).toBe(true);
  });

  it("is not used if TENURE_GROUP_LEASE is set", () => {
    const env = { ...BASE, KUBERNETES_SERVICE_HOST: "", TENURE_GROUP_LEASE: "file:/run/group" };
    const { settings, legacy } = sidecar([], env);
    expect(settings.groupLease).toEqual({ kind: "file", path: "/run/group" });
    expect(legacy.guard).toBeUndefined();
  });

  it("is not used without TENURE_REPLICAS", () => {
    const invocation = parseInvocation([], { ...BASE, KUBERNETES_SERVICE_HOST: "", TENURE_REPLICAS: "" }, "app-0");
    expect(invocation).toMatchObject({ kind: "faults", faults: [{ name: "TENURE_GROUP_LEASE" }] });
  });
});
