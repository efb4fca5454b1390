"""A worker that transfers under two locks, in Django's `atomic`. ../worker-process.ts describes the protocol."""

import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[3] / "clients" / "python" / "src"))

import django
import tenure
from django.conf import settings
from django.db import Error, connection, models, transaction

SCOPE = os.environ.get("FENCE_SCOPE", "billing")
ADDRESS = {"HOST": "127.0.0.1", "PORT": os.environ["DATABASE_PORT"], "USER": "postgres", "NAME": "postgres"}
settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", **ADDRESS}})
django.setup()


class Account(models.Model):
    balance = models.IntegerField()

    class Meta:
        app_label = "bank"
        db_table = "billing"


class Savings(models.Model):
    balance = models.IntegerField()

    class Meta:
        app_label = "bank"
        db_table = "billing_savings"


def reach(point: str) -> int:
    print(point, flush=True)
    return int(sys.stdin.readline() or os._exit(0))


def transfer() -> None:
    reach("begun")
    highest = models.Max("balance", default=0)
    balances = {ledger: ledger.objects.aggregate(highest=highest)["highest"] for ledger in (Savings, Account)}
    entry_id = reach("read")
    for ledger, balance in balances.items():
        ledger.objects.create(id=entry_id, balance=balance + 1)
    reach("written")


def transfer_under(*holds: tenure.Hold) -> None:
    # [readme]
    with transaction.atomic(), connection.cursor() as cursor:
        for hold in holds:
            cursor.execute("SELECT tenure_fence(%s, %s, %s)", [SCOPE, hold.name or "", hold.token])
        transfer()
    # [/readme]


while True:
    reach("idle")
    try:
        with tenure.lock("savings") as savings, tenure.lock("account") as account:
            for _ in range(2):
                reach("locked")
                transfer_under(savings, account)
                reach("committed")
    except (Error, tenure.TenureError) as error:
        print(f"failed {error!r}", flush=True)
        connection.close()
