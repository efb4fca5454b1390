"""The configuration of gunicorn."""

import os

if os.environ.get("PATCH") == "in the master":
    from gevent import monkey

    monkey.patch_all()


def post_worker_init(_: object) -> None:
    import workload

    if "ELECT" not in os.environ:
        workload.lead_once()
