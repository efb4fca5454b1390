"""A program for tenure-run, which ends it: it knows nothing of the lock but its token."""

import os
import time
from types import SimpleNamespace

from work import write

while True:
    write(SimpleNamespace(token=os.environ["TENURE_TOKEN"], left=1))
    time.sleep(0.02)
