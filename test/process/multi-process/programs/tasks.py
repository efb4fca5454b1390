"""A task queue of Celery, each of whose processes works beside its tasks."""

import work
from celery import Celery
from celery.signals import worker_process_init, worker_process_shutdown

application = Celery(broker="memory://")
worker_process_init.connect(lambda **_: work.start(), weak=False)
worker_process_shutdown.connect(lambda **_: work.stop(), weak=False)
