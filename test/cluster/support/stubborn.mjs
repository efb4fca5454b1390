/**
 * A program that is unaware of tenure and hard to stop: it ignores SIGTERM, and has a child in a separate session. Both
 * processes continuously append the token, PID, monotonic time and pod name to a file that all nodes share.
 */
import { spawn } from "node:child_process";
import { appendFileSync } from "node:fs";

const { TENURE_TOKEN: token, HOSTNAME: pod } = process.env;
const [, program, child] = process.argv;

process.on("SIGTERM", () => {});
if (child === undefined) spawn(process.execPath, [program, "child"], { detached: true, stdio: "ignore" });
setInterval(() => {
  appendFileSync("/journal/beats", `${token} ${process.pid} ${process.hrtime.bigint()} ${pod}\n`);
}, 5);
