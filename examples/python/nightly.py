"""A nightly job with APScheduler 3. Every pod runs this program, and at 04:00 in Berlin one of them runs the job."""

# [readme]
import logging
import signal
import time
from datetime import datetime
from zoneinfo import ZoneInfo

import tenure
from apscheduler.schedulers.blocking import BlockingScheduler

ZONE = ZoneInfo("Europe/Berlin")


def report(hold: tenure.Hold) -> None:
    for region in ("north", "south", "west"):
        if hold.lost:
            return  # the run is recorded as interrupted
        print(f"writing the report for {region} with token {hold.token}", flush=True)
        time.sleep(1)


def call_report() -> None:
    due = datetime.now(ZONE).replace(hour=4, minute=0, second=0, microsecond=0)  # the same in every pod
    try:
        tenure.try_run("report", report, due=due, max_hold=1800)
    except tenure.LockUnknownError:
        logging.exception("the report of %s may not have run in any pod", due.date())
    except tenure.LockLostError:
        logging.exception("the report of %s was cut short", due.date())


logging.basicConfig(level=logging.INFO)
scheduler = BlockingScheduler(timezone=ZONE)
scheduler.add_job(call_report, "cron", hour=4, misfire_grace_time=3600)
signal.signal(signal.SIGTERM, lambda *_: scheduler.shutdown())  # waits for a run in progress
scheduler.start()
# [/readme]
