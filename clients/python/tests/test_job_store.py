"""Runs the README's example of an APScheduler job store that several pods use."""

import os
import re
import threading
import time
import unittest
from datetime import UTC, datetime, timedelta
from pathlib import Path
from queue import Empty, Queue
from tempfile import TemporaryDirectory
from unittest.mock import patch

import tenure
from apscheduler.jobstores.sqlalchemy import SQLAlchemyJobStore
from apscheduler.schedulers.background import BackgroundScheduler
from tenure.testing import FakeSidecar

HANG_TIMEOUT = 60
reminders: Queue[str] = Queue()


def remind(name: str) -> None:
    reminders.put(name)


def store_overdue_job(url: str, name: str) -> None:
    scheduler = BackgroundScheduler(jobstores={"default": SQLAlchemyJobStore(url)})
    scheduler.start(paused=True)
    overdue = datetime.now(UTC) - timedelta(minutes=1)
    scheduler.add_job(remind, "date", args=[name], run_date=overdue, misfire_grace_time=None)
    scheduler.remove_jobstore("default")
    scheduler.shutdown()


class JobStoreTest(unittest.TestCase):
    def test_only_the_leader_runs_the_stored_jobs(self) -> None:
        readme = (Path(__file__).parents[1] / "README.md").read_text()
        [example] = [code for code in re.findall(r"```python\n(.*?)```", readme, re.DOTALL) if "JobStore" in code]
        url = f"sqlite:///{self.enterContext(TemporaryDirectory())}/jobs.db"
        self.enterContext(patch.dict(os.environ, DATABASE_URL=url))
        sidecar = self.enterContext(FakeSidecar())
        sidecar.deny()
        pod = threading.Thread(target=exec, args=(example, {}))
        pod.start()
        self.addCleanup(pod.join)
        self.addCleanup(tenure.stop)

        for name in ("first term", "second term"):
            store_overdue_job(url, name)
            self.assertRaises(Empty, reminders.get, timeout=0.3)
            sidecar.grant()
            self.assertEqual(reminders.get(timeout=HANG_TIMEOUT), name)

            sidecar.deny()
            sidecar.drain()
            while sidecar.held:
                time.sleep(0.01)
        self.assertTrue(reminders.empty())
