"""The hooks of gunicorn."""

import work


def post_fork(server, worker):
    if server.cfg.preload_app:  # the application was imported before, so this process has no thread of it
        work.start()


def worker_exit(server, worker):
    work.stop()


def on_exit(server):
    work.stop()
