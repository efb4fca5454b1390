/** Checks that the Dockerfile is consistent with the chart and with .dockerignore. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { at, CHART, ROOT } from "../support/chart/helm.ts";

const DOCKERFILE = readFileSync(join(ROOT, "Dockerfile"), "utf8");
const VALUES: unknown = parse(readFileSync(join(CHART, "values.yaml"), "utf8"));

/** The arguments of every instruction with this name, with continuation lines joined. */
function instructions(name: string): readonly string[] {
  const lines = DOCKERFILE.replaceAll(/\\\n\s*/gu, " ").split("\n");
  return lines.filter((line) => line.startsWith(`${name} `)).map((line) => line.slice(name.length + 1).trim());
}

describe("the image", () => {
  it("runs as the numeric user that the chart specifies", () => {
    const user = at(VALUES, "sidecar", "securityContext", "runAsUser");
    expect(instructions("USER")).toEqual([`${String(user)}:${String(user)}`]);
  });

  it("exposes the ports of the chart", () => {
    // The relay listens in the application's container.
    const { relay: _, ...own } = at(VALUES, "sidecar", "ports") as Readonly<Record<string, number>>;
    const ports = Object.values(own).map(String);
    expect(
      instructions("EXPOSE")
        .flatMap((list) => list.split(" "))
        .toSorted(),
    ).toEqual(ports.toSorted());
  });

  it("is built and run with the Node version of the tests", () => {
    const versions = instructions("ARG").flatMap((argument) => /\bnode(?::|js)(\d+)/u.exec(argument)?.[1] ?? []);
    const [major] = process.versions.node.split(".");
    expect(versions).toEqual([major, major]);
  });

  it("asks for the Go version that the module requires", () => {
    const required = /^go (\d+\.\d+)/mu.exec(readFileSync(join(ROOT, "clients", "go", "go.mod"), "utf8"))?.[1];
    expect(DOCKERFILE).toContain(`needs Go ${required} or later`);
  });

  it("starts Node.js even if the environment selects the system's CAs", () => {
    const flags = instructions("ENTRYPOINT")[0]?.match(/--[^"]+/gu) ?? [];
    const options = { env: { NODE_USE_SYSTEM_CA: "1" }, encoding: "utf8" } as const;
    expect(flags).not.toEqual([]);
    expect(spawnSync(process.execPath, [...flags, "--eval=0"], options)).toMatchObject({ status: 0, stderr: "" });
  });

  // The cluster tests run the image's commands, but Kubernetes ignores this one.
  it("needs no shell for its health check", () => {
    expect(instructions("HEALTHCHECK")).toEqual([expect.stringContaining('CMD ["node", ')]);
  });

  it("copies exactly the paths that .dockerignore allows", () => {
    const allowed = readFileSync(join(ROOT, ".dockerignore"), "utf8")
      .split("\n")
      .filter((line) => line.startsWith("!"))
      .map((line) => line.slice(1).replace(/\/$/u, ""));
    const copied = instructions("COPY")
      .filter((line) => !line.startsWith("--from="))
      .flatMap((line) => line.split(" ").slice(0, -1))
      .map((path) => path.replace(/^scripts\/.*/u, "scripts"));
    expect([...new Set(copied)].toSorted()).toEqual(allowed.toSorted());
  });
});
