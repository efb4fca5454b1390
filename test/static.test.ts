/** Runs the type check, the linter and the format check. */
import { execFile } from "node:child_process";
import { expect, it } from "vitest";
import { ROOT } from "./tidy/support/tree.ts";

it.concurrent.each(["types", "lint", "format -- --check"])("npm run %s", async (script) => {
  const findings = await new Promise((resolve) => {
    execFile("npm", ["run", ...script.split(" ")], { cwd: ROOT }, (error, stdout, stderr) => {
      resolve(error === null ? "" : stdout + stderr || error.message);
    });
  });
  expect(findings).toBe("");
});
