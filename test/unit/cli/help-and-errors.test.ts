/** The help text and the formatting of configuration errors. */
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { renderConfigErrors } from "../../../src/cli/config-errors.ts";
import { renderHelp } from "../../../src/cli/help.ts";
import { readSettings } from "../../../src/config/read-settings.ts";
import { KEYS, VARIABLES } from "../../../src/config/variables.ts";

describe("help", () => {
  const commands = renderHelp().match(/(?<=^ {2})[a-z-]+/gmu) ?? [];

  it("lists every command of the reference", () => {
    const reference = readFileSync(new URL("../../../docs/reference/command-line.md", import.meta.url), "utf8");
    expect(new Set([...commands, "help"])).toEqual(new Set(reference.match(/(?<=^\| `)[a-z][a-z-]*/gmu)));
  });

  it.each(["", ...commands.filter((command) => command !== "inject")])("fits on one screen for %j", (command) => {
    const help = renderHelp(command);
    expect(help).toContain(`usage: tenure ${command}`);
    expect(help.split("\n").length).toBeLessThan(24);
    expect(help).not.toMatch(/.{81}/u);
  });

  it("has an entry for every setting", () => {
    const help = renderHelp("settings");
    expect(help.match(/(?<=^ {2})TENURE_\w+$/gmu)).toEqual(KEYS.map((key) => VARIABLES[key].name));
    expect(help).not.toMatch(/.{81}/u);
  });
});

describe("configuration errors", () => {
  const env = { TENURE_INSECURE_PEERS: "true", TENURE_SERVICE: "app.test", TENURE_GROUP_LEASE: "file:g" };

  it("show the name, the given value, the problem and the allowed values", () => {
    const invalid = { ...env, TENURE_LEASE_DURATION: "2000", TENURE_HTTP_HOST: "0.0.0.0" };
    const result = readSettings(invalid, "app-0");
    expect(result.kind === "faults" && renderConfigErrors(result.faults)).toBe(
      `tenure: config_invalid: the configuration has 3 errors
  TENURE_DATA_DIR
    given:   (not set)
    problem: required, but not set
    allowed: ${VARIABLES.dataDir.type.allowed}
  TENURE_LEASE_DURATION
    given:   "2000"
    problem: missing unit; use, for example, 2000ms or 2000s
    allowed: ${VARIABLES.leaseDurationMs.type.allowed}
  TENURE_HTTP_HOST
    given:   "0.0.0.0"
    problem: not a loopback address; the lock API must be reachable only from this pod
    allowed: ${VARIABLES.httpHost.type.allowed}`,
    );
  });

  it("escape control characters and truncate long values", () => {
    const error = { name: "TENURE_\u001b[2J\n", given: `a\n${"b".repeat(500)}` };
    const text = renderConfigErrors([{ ...error, problem: "unknown variable", allowed: "others" }]);
    expect(text.split("\n")).toHaveLength(5);
    expect(text).not.toContain("\u001b");
    expect(text).toContain(`"a\\n${"b".repeat(118)}…"`);
    expect(text.startsWith("tenure: config_invalid: the configuration has 1 error\n")).toBe(true);
  });
});
