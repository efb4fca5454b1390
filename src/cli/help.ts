/** The help text: the commands, followed by every setting. */
import { KEYS, VARIABLES } from "../config/variables.ts";
import { wrapText } from "./format.ts";

const WIDTH = 100;

const USAGE = `tenure is a sidecar for leader election and distributed locks. The application
uses it through an HTTP API on localhost.

usage: tenure            run the sidecar with the settings below
       tenure <command>  call this pod's sidecar: kubectl exec <pod> -c tenure -- tenure <command>
       tenure dev [--replicas N] [--port PORT]
                         run a throwaway group for local development
       tenure inject     add the sidecar to Kubernetes manifests; see tenure inject --help

In a clone of the repository, run "node_modules/.bin/node dist/main.js" instead of "tenure".

  status [--json]      show the leader, the members and any problems
  jobs [PREFIX]        show the last run of each scheduled job and its outcome; accepts --json
  jobs forget NAME     reset the record of a job; explains the risk and how to --confirm
  locks [PREFIX]       list the group's named locks with their holders and waiters; accepts --json
  revoke NAME          take a named lock from its holder, after the holder's last deadline;
                       accepts --token TOKEN and --json
  transfer [--to POD]  drain the application, then hand leadership over to another pod
  resign [--to POD]    release leadership immediately. WARNING: this declares that the application
                       has stopped. If it is still working, two pods are active at the same time.
  recover              end the wait after all pods were lost; explains the risk and how to --confirm
  copy-run DIRECTORY   copy tenure-run into DIRECTORY for the application's container
  help, --version

Outside the sidecar's container, TENURE_URL sets the address that the commands call.

Exit status: 0 success or graceful shutdown; 1 error; 2 invalid command or configuration;
3 no leader is known.

The sidecar is configured with environment variables. An empty variable is treated as unset.
`;

/** The result has no trailing newline. */
export function renderHelp(): string {
  const settings = KEYS.flatMap((key) => {
    const { name, type: kind, description, default: fallback } = VARIABLES[key];
    const paragraphs = [description, `allowed: ${kind.allowed}`, `default: ${fallback.display}`];
    return [`  ${name}`, ...paragraphs.flatMap((text) => wrapText(text, "      ", WIDTH))];
  });
  return [USAGE, ...settings].join("\n");
}
