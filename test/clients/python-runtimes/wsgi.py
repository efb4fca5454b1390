"""The application for gunicorn and uWSGI."""

import os
import sys
import time
from collections.abc import Callable

import tenure
import workload

workload.migrate()

election = None
holds: list[tenure.Hold] = []
if os.environ.get("ELECT") == "in the master":
    election = tenure.elect(holds.append, lock=f"{workload.PREFIX}/leader")
    while not holds:
        time.sleep(0.01)
elif "uwsgi" in sys.modules:
    uwsgi = sys.modules["uwsgi"]
    if uwsgi.worker_id():  # With --lazy-apps, each worker loads the application.
        workload.lead_once()
    else:
        uwsgi.post_fork_hook = workload.lead_once


def application(environ: object, start_response: Callable[..., object]) -> list[bytes]:
    if election:
        try:
            workload.emit("leading" if election.is_leader else "no error")
        except RuntimeError as error:
            print(error, file=sys.stderr, flush=True)
            workload.emit("not leading" if holds[0].lost else "leading")
    else:
        workload.serve()
    start_response("204 No Content", [])
    return []
