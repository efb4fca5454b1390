/** Checks that the Dockerfile is consistent with the chart and with .dockerignore. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { at, CHART, ROOT } from "./support/helm.ts";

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

  it("has the `tenure` command on its PATH", () => {
    expect(instructions("COPY")).toContain("--from=run /programs ./dist");
    expect(instructions("ENV").join(" ")).toContain(`PATH=/nodejs/bin:${instructions("WORKDIR").at(-1)}/dist:`);
  });

  it("has a version label", () => {
    expect(instructions("LABEL").join(" ")).toContain('org.opencontainers.image.version="${VERSION}"');
  });

  it("takes its base images as build arguments, with the Node version of the tests", () => {
    const defaults = instructions("ARG").filter((argument) => argument.includes("_IMAGE="));
    const major = process.versions.node.split(".", 1).join("");
    expect(defaults).toEqual([
      expect.stringMatching(new RegExp(`^BUILD_IMAGE=node:${major}-`, "u")),
      expect.stringMatching(/^GO_IMAGE=golang:/u),
      // A distroless image has no shell or package manager.
      expect.stringMatching(new RegExp(`^RUNTIME_IMAGE=gcr\\.io/distroless/nodejs${major}-\\w+:nonroot$`, "u")),
    ]);
    expect(instructions("FROM")).toEqual([
      "--platform=$BUILDPLATFORM ${BUILD_IMAGE} AS build",
      "--platform=$BUILDPLATFORM ${GO_IMAGE} AS run",
      "${RUNTIME_IMAGE}",
    ]);
  });

  it("needs no shell for its entrypoint or health check", () => {
    for (const name of ["ENTRYPOINT", "HEALTHCHECK"]) {
      expect(instructions(name)).toHaveLength(1);
      expect(instructions(name)[0]).toMatch(/(?:^|CMD )\["node", /u);
    }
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
