"""Forks a leader under gevent, whose green threads, unlike native ones, live on in the child."""

from gevent import monkey

monkey.patch_all()

import os  # noqa: E402
import threading  # noqa: E402

import tenure  # noqa: E402
import workload  # noqa: E402

workload.migrate()
elected, revoked = threading.Event(), threading.Event()
election = tenure.elect(lambda _: elected.set(), revoked.set)
elected.wait()
if child := os.fork():
    os.waitpid(child, 0)
    workload.serve()
    workload.emit("revoked in the parent" if revoked.is_set() else "kept by the parent")
    election.close()
else:
    revoked.wait()
    election.close()
    workload.serve()
    workload.emit("revoked in the child")
