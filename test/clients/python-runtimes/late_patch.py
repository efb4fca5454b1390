"""Uses the client both before and after the library that is named by the argument has patched the process."""

import sys

import workload

workload.migrate()
if sys.argv[1] == "gevent":
    from gevent import monkey

    monkey.patch_all()
else:
    import eventlet

    eventlet.monkey_patch()
workload.serve()
