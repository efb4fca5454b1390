"""Generates and applies migrations beside the fence, and prints their operations. The argument is Alembic's filter."""

import json
import os
import sys
from pathlib import Path

import django
import sqlalchemy as sa
from alembic.autogenerate import produce_migrations
from alembic.migration import MigrationContext
from alembic.operations import Operations
from django.conf import settings
from django.core.management import call_command
from django.db.migrations.loader import MigrationLoader

URL = sa.make_url(os.environ["DATABASE_URL"]).set(drivername="postgresql+psycopg")
WITH_FENCE = "public, tenure"
MODELS = sa.MetaData()
sa.Table("account", MODELS, sa.Column("id", sa.Integer, primary_key=True))


def run_alembic(search_path: str, *, commits: bool, **options: object) -> list[str]:
    with sa.create_engine(URL).connect() as connection:
        connection.exec_driver_sql(f"SET LOCAL search_path = {search_path}")
        context = MigrationContext.configure(connection, opts=options)
        operations = produce_migrations(context, MODELS).upgrade_ops.ops
        for operation in operations:
            Operations(context).invoke(operation)
        if commits:
            connection.commit()
    return [f"{type(operation).__name__} {operation.table_name}" for operation in operations]


def run_django() -> list[str]:
    Path("shop").mkdir()
    Path("shop/__init__.py").touch()
    Path("shop/models.py").write_text("from django.db import models\nclass Order(models.Model): pass\n")
    sys.path.insert(0, os.getcwd())
    database = {"HOST": URL.host, "PORT": URL.port, "USER": URL.username, "NAME": URL.database}
    database["OPTIONS"] = {"options": f"-c search_path={WITH_FENCE.replace(' ', '')}"}
    settings.configure(
        DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", **database}}, INSTALLED_APPS=["shop"]
    )
    django.setup()
    call_command("makemigrations", "shop", verbosity=0)
    call_command("migrate", verbosity=0)
    migrations = MigrationLoader(None).disk_migrations.values()
    return [type(operation).__name__ for migration in migrations for operation in migration.operations]


results = {
    "alembic": run_alembic("public", commits=True),
    "alembicWithSearchPath": run_alembic(WITH_FENCE, commits=False),
    "alembicWithSearchPathAndFilter": run_alembic(WITH_FENCE, commits=True, include_name=eval(sys.argv[1])),
    "django": run_django(),
}
print(json.dumps(results))
