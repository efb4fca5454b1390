"""A scheduled job with APScheduler 3. Every pod runs this program, and every two seconds one of them runs the job."""

import signal
from datetime import datetime

import tenure
from apscheduler.schedulers.blocking import BlockingScheduler
from tenure.apscheduler import ThreadPoolExecutor


@tenure.try_run("report")
def report(hold: tenure.Hold) -> None:
    print(f"{datetime.now().isoformat()} writes the report with token {hold.token}", flush=True)


# The executor passes the scheduled time of each run to try_run.
scheduler = BlockingScheduler(executors={"default": ThreadPoolExecutor()})
scheduler.add_job(report, "cron", second="*/2", misfire_grace_time=None)
signal.signal(signal.SIGTERM, lambda *_: scheduler.shutdown())  # waits for a run in progress
scheduler.start()
