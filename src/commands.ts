/**
 * The entry point of every command except `dev`. It is a program of its own, because commands run within the sidecar's
 * memory limit, and must not load the sidecar.
 */
import { systemCodeOf } from "./base/errors.ts";
import { VERSION } from "./base/version.ts";
import { runCommand } from "./cli/run-command.ts";
import { EXIT_FAILURE, runProgram } from "./entry.ts";

async function main(args: readonly string[]): Promise<void> {
  // A reader that closes the pipe early, such as `head`, is not an error.
  process.stdout.on("error", (error) => process.exit(systemCodeOf(error) === "EPIPE" ? 0 : EXIT_FAILURE));

  const [command = "", topic] = args;
  if (command === "inject") return injectManifests(args.slice(1));
  if (["help", "--help", "-h"].includes(command) && topic === "inject") return injectManifests(["--help"]);
  process.exitCode = await runCommand(args, process.env, VERSION);
}

async function injectManifests(args: readonly string[]): Promise<void> {
  const { runInject } = await import("./cli/inject/inject.ts");
  process.exitCode = await runInject(args);
}

runProgram(main);
