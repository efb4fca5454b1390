/** Renders the values files in examples/work. test/process/routes runs their programs. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { KUBERNETES_VERSIONS } from "../../scripts/schemas.ts";
import { pathOf } from "../../scripts/tools.ts";
import { conform } from "./support/conform.ts";
import { at, needs, podSpecOf, render, type Rendering, ROOT } from "../support/chart/helm.ts";

const WORK = join(ROOT, "examples", "work");
const read = (file: string): string => readFileSync(join(WORK, file), "utf8");
const renderExample = (name: string): Rendering => render({ args: ["-f", join(WORK, `${name}.yaml`)] });
const podOfExample = (name: string): unknown => podSpecOf(renderExample(name).get("Deployment"));

describe("the values in examples/work", () => {
  needs("helm", "kubeconform", "schemas");

  it.each(["consumer", "cron", "schedule", "standby"])(
    "render a valid Deployment whose files are in the image: %s",
    (name) => {
      const rendering = renderExample(name);
      expect(conform(KUBERNETES_VERSIONS.at(-1) ?? "", rendering.text)).toMatchObject({ status: 0 });
      const command = String(at(podSpecOf(rendering.get("Deployment")), "containers", 0, "command"));
      const used = `${command} ${name === "cron" ? read("crontab") : ""}`.match(/(?<=\/app\/)[\w.-]+/gu) ?? [];
      const copied = /^COPY --chmod=755 (.*) \/app\/$/mu.exec(read("Dockerfile"))?.[1]?.split(" ") ?? [];
      expect(used).toHaveLength(name === "schedule" ? 1 : 2);
      expect(copied.filter((file) => existsSync(join(WORK, file)))).toEqual(expect.arrayContaining(used));
    },
  );

  it("run the consumer under tenure-run, with a place for its message", () => {
    const container = at(podOfExample("consumer"), "containers", 0);
    expect(String(at(container, "command"))).toMatch(/tenure-run,.*--stop-signal[=,]SIGTERM,.*\/app\/consumer\.sh/u);
    expect(at(container, "volumeMounts")).toContainEqual({ name: "tmp", mountPath: "/tmp" });
  });

  it.each([
    ["schedule", "schedule.yaml"],
    ["cron", "crontab"],
  ])("let the longest run finish in a deployment: %s", (name, file) => {
    const limitSeconds = 60 * Number(/--max-hold[ =](\d+)m/u.exec(read(file))?.[1]);
    expect(at(podOfExample(name), "terminationGracePeriodSeconds")).toBeGreaterThan(limitSeconds);
  });

  it("come with the version of supercronic that the tests run", () => {
    const version = /supercronic@(\S+)/u.exec(read("Dockerfile"))?.[1];
    expect(pathOf("supercronic")).toContain(`supercronic-${version}/`);
  });
});
