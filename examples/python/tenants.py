"""The program of a daily Kubernetes Job that sends each tenant one statement. Its arguments are the tenants."""

# [readme]
import logging
import random
import sys
from datetime import UTC, datetime

import tenure


def send_statement(hold: tenure.Hold, tenant: str) -> None:
    print(f"sending the statement of {tenant} with token {hold.token}", flush=True)


tenants = sys.argv[1:]
random.shuffle(tenants)  # parallel pods then work on different tenants instead of waiting for each other
due = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0)  # the same in every pod of today's Job

unserved = []
for tenant in tenants:
    try:
        tenure.try_run(f"statement/{tenant}", due=due)(send_statement)(tenant)
    except Exception:  # one tenant must not keep the others from being served
        logging.exception("the statement of %s may not have been sent", tenant)
        unserved.append(tenant)

if unserved:
    sys.exit(f"unserved tenants: {', '.join(unserved)}")
# [/readme]
