/** Multi-process programs in which every process requests the lock: servers, task queues and supervisors. */
import { join } from "node:path";
import { MAIN } from "../../support/sidecar.ts";
import { pythonWith } from "../../../scripts/python.ts";
import { WORKER_PACKAGES } from "../support/python-packages.ts";

export interface Kind {
  readonly name: string;
  readonly command: readonly string[];
  /** False if the program cannot detect that it was paused, in which case only the store can reject its late writes. */
  readonly detectsPauses: boolean;
}

const PYTHON = pythonWith(WORKER_PACKAGES);
export const PROGRAMS = join(import.meta.dirname, "programs");

function python(name: string, ...args: readonly string[]): Kind {
  return { name, command: [PYTHON, "-m", ...args], detectsPauses: true };
}

const GUNICORN = ["gunicorn", "--bind=127.0.0.1:0", "--workers=4", "--config=python:gunicorn_conf", "wsgi"];
const CELERY = ["celery", "--app=tasks", "worker", "--concurrency=4", "--without-gossip", "--without-mingle"];
const TENURE_RUN = `"${join(MAIN, "..", "tenure-run")}" "${PYTHON}" alone.py`;

export const KINDS: readonly Kind[] = [
  python("gunicorn", ...GUNICORN),
  python("gunicorn --preload", ...GUNICORN, "--preload"),
  python("uvicorn", "uvicorn", "--port=0", "--workers=4", "asgi:application"),
  python("celery", ...CELERY),
  { name: "node:cluster", command: [process.execPath, "cluster.ts"], detectsPauses: true },
  // Each loop imitates a container that is restarted when it exits.
  {
    name: "tenure-run",
    command: ["sh", "-c", `for each in 1 2 3 4; do while :; do ${TENURE_RUN}; sleep 0.1; done & done; wait`],
    detectsPauses: false,
  },
];
