/**
 * Records its start and the signals that it and its child receive, in a file that is named after the pod. With the
 * name of a hook as its argument, it records only that name.
 */
import { spawn } from "node:child_process";
import { appendFileSync } from "node:fs";

const [, program, role = "main"] = process.argv;
const record = (event) => appendFileSync(`/journal/${process.env.HOSTNAME}`, `${event}\n`);

if (role === "main" || role === "child") {
  setInterval(() => {}, 1_000);
  process.on("SIGTERM", () => record(`${role} SIGTERM`));
}
if (role === "main") {
  const child = spawn(process.execPath, [program, "child"]);
  // The delay gives the child time to record a signal that it should not have received.
  process.on("SIGTERM", () =>
    setTimeout(() => {
      child.kill("SIGKILL");
      record("saved");
      process.exit(0);
    }, 1_000),
  );
} else {
  record(role);
}
