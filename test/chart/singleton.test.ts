/** `workload.singleton` wraps the command of an unchanged image with tenure-run. */
import { describe, expect, it } from "vitest";
import { at, needs, podSpecOf, renderError, render } from "./support/helm.ts";

const PROGRAM = { image: "redis:8", command: ["redis-server", "--port", "6379"], args: ["--save"] };
const SINGLETON = { ...PROGRAM, singleton: true };

describe("workload.singleton", () => {
  needs("helm");

  it("wraps the command in tenure-run, which an init container copies into the pod", () => {
    const values = { workload: SINGLETON, sidecar: { ports: { lock: 4141 } } };
    const spec = podSpecOf(render({ values }).get("StatefulSet"));
    expect(at(spec, "containers", 0)).toMatchObject({
      image: "redis:8",
      command: ["/opt/tenure/tenure-run", "--", ...PROGRAM.command],
      args: ["--save"],
      env: [{ name: "TENURE_URL", value: "http://127.0.0.1:4141" }],
      volumeMounts: [{ name: "tenure-run", mountPath: "/opt/tenure", readOnly: true }],
    });
    expect(at(spec, "initContainers")).toMatchObject([
      {
        name: "tenure-run",
        image: "tenure:0.7.0",
        args: ["copy-run", "/opt/tenure"],
        volumeMounts: [{ name: "tenure-run", mountPath: "/opt/tenure" }],
      },
      { name: "tenure" },
    ]);
    expect(at(spec, "volumes")).toContainEqual({ name: "tenure-run", emptyDir: { sizeLimit: "16Mi" } });
  });

  it("works with a plain-container sidecar", () => {
    const values = { workload: SINGLETON, sidecar: { native: false } };
    const spec = podSpecOf(render({ values }).get("StatefulSet"));
    expect(at(spec, "initContainers")).toMatchObject([{ name: "tenure-run" }]);
    expect(at(spec, "containers")).toMatchObject([{ name: "app" }, { name: "tenure" }]);
  });

  it("is disabled by default", () => {
    const set = render({ values: { workload: PROGRAM } }).get("StatefulSet");
    expect(JSON.stringify(podSpecOf(set))).not.toContain("tenure-run");
  });

  it.each([
    ["without a command", { ...SINGLETON, command: [] }, /requires workload\.image and workload\.command/u],
    ["without an image", { ...SINGLETON, image: "" }, /requires workload\.image and workload\.command/u],
    [
      "with a probe, which would fail on standby pods",
      { ...SINGLETON, livenessProbe: { tcpSocket: { port: 6379 } } },
      /remove workload\.livenessProbe/u,
    ],
  ])("is rejected %s", (_, workload, message) => {
    expect(renderError({ values: { workload } })).toMatch(message);
  });
});
