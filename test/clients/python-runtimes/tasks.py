"""The application for Celery. The worker sends the tasks to itself, because its broker is in memory."""

import os
import sys

import workload
from celery import Celery, signals

workload.migrate()

application = Celery(broker="memory://")
application.conf.broker_transport_options = {"polling_interval": 0.05}
serve = application.task(workload.serve)


@signals.worker_ready.connect
def send_tasks(**_: object) -> None:
    for _ in range(int(os.environ["CALLS"])):
        serve.delay()


@(signals.worker_process_init if "--pool=prefork" in sys.argv else signals.worker_ready).connect
def join_election(**_: object) -> None:
    workload.lead_once()
