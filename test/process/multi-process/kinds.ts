/** Programs that start several processes, each of which asks for the lock: servers, task queues, supervisors. */
import { join } from "node:path";
import { MAIN } from "../../support/sidecar.ts";
import { pythonWith } from "../support/python-packages.ts";

export interface Kind {
  readonly name: string;
  readonly command: readonly string[];
  /** False for a program that cannot know that it was paused: only the store can refuse what it does then. */
  readonly knowsPauses: boolean;
}

export const PACKAGES = ["celery==5.7.0", "gunicorn==27.0.1", "uvicorn==0.58.0"];
const PYTHON = pythonWith(PACKAGES);
export const PROGRAMS = join(import.meta.dirname, "programs");

function python(name: string, ...args: readonly string[]): Kind {
  return { name, command: [PYTHON, "-m", ...args], knowsPauses: true };
}

const GUNICORN = ["gunicorn", "--bind=127.0.0.1:0", "--workers=4", "--config=python:gunicorn_conf", "wsgi"];
const CELERY = ["celery", "--app=tasks", "worker", "--concurrency=4", "--without-gossip", "--without-mingle"];
const TENURE_RUN = `"${join(MAIN, "..", "tenure-run")}" "${PYTHON}" alone.py`;

export const KINDS: readonly Kind[] = [
  python("gunicorn", ...GUNICORN),
  python("gunicorn --preload", ...GUNICORN, "--preload"),
  python("uvicorn", "uvicorn", "--port=0", "--workers=4", "asgi:application"),
  python("celery", ...CELERY),
  { name: "node:cluster", command: [process.execPath, "cluster.ts"], knowsPauses: true },
  // Each of them is a container that is started again.
  {
    name: "tenure-run",
    command: ["sh", "-c", `for each in 1 2 3 4; do while :; do ${TENURE_RUN}; sleep 0.1; done & done; wait`],
    knowsPauses: false,
  },
];
