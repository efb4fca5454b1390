"""Opens each kind of connection that the Python fence supports, behind one interface for the tests."""

import asyncio
import threading
from contextlib import contextmanager
from itertools import count

import aiomysql
import django
import psycopg
import psycopg2
import pymysql
import sqlalchemy
from django.conf import settings
from django.db import connections, models
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session, registry

pymysql.install_as_MySQLdb()
settings.configure()
django.setup()
LOOP = asyncio.new_event_loop()
threading.Thread(target=LOOP.run_forever, daemon=True).start()
ALIASES = count()


class DjangoAccount(models.Model):
    id = models.IntegerField(primary_key=True)

    class Meta:
        app_label = "bank"
        db_table = "account"


@registry().mapped
class AlchemyAccount:
    __tablename__ = "account"
    id = sqlalchemy.Column(sqlalchemy.Integer, primary_key=True, autoincrement=False)

    def __init__(self, id):
        self.id = id


def wait(awaitable):
    async def run():
        return await awaitable

    return asyncio.run_coroutine_threadsafe(run(), LOOP).result()


class Blocking:
    def __init__(self, connection):
        self.connection = connection

    def query(self, sql):
        with self.connection.cursor() as cursor:
            cursor.execute(sql)
            return cursor.fetchone()[0] if cursor.description else None

    def fenced(self, fence, hold, **options):
        return fence.transaction(self.connection, hold, **options)

    def commit(self):
        self.connection.commit()

    def rollback(self):
        self.connection.rollback()

    def close(self):
        self.connection.close()


class Alchemy(Blocking):
    def query(self, sql):
        result = self.connection.execute(sqlalchemy.text(sql))
        return result.scalar() if result.returns_rows else None


class Async(Blocking):
    def query(self, sql):
        async def run():
            async with self.connection.cursor() as cursor:
                await cursor.execute(sql)
                return (await cursor.fetchone())[0] if cursor.description else None

        return wait(run())

    @contextmanager
    def fenced(self, fence, hold, **options):
        transaction = fence.transaction(self.connection, hold, **options)
        wait(transaction.__aenter__())
        try:
            yield
        except Exception as error:
            wait(transaction.__aexit__(type(error), error, error.__traceback__))
            raise
        wait(transaction.__aexit__(None, None, None))

    def commit(self):
        wait(self.connection.commit())

    def rollback(self):
        wait(self.connection.rollback())

    def close(self):
        closing = self.connection.close()
        if closing is not None:
            wait(closing)


class AsyncAlchemy(Async):
    def query(self, sql):
        result = wait(self.connection.execute(sqlalchemy.text(sql)))
        return result.scalar() if result.returns_rows else None


def open_django(engine, address):
    alias = f"test{next(ALIASES)}"
    database = {"ENGINE": f"django.db.backends.{engine}", "HOST": address.host, "PORT": address.port}
    database |= {"USER": address.username, "NAME": address.database}
    connections.settings[alias] = connections.configure_settings({"default": database})["default"]
    return Blocking(connections[alias])


def postgres_kinds(url):
    address = sqlalchemy.make_url(url)
    unprepared = {"prepare_threshold": None}
    blocking = address.set(drivername="postgresql+psycopg2")
    asynchronous = address.set(drivername="postgresql+psycopg")

    def open_psycopg2(autocommit):
        connection = psycopg2.connect(url)
        connection.autocommit = autocommit
        return Blocking(connection)

    return {
        "psycopg": lambda: Blocking(psycopg.connect(url, **unprepared)),
        "psycopg autocommit": lambda: Blocking(psycopg.connect(url, autocommit=True, cursor_factory=psycopg.RawCursor)),
        "psycopg async": lambda: Async(wait(psycopg.AsyncConnection.connect(url, **unprepared))),
        "psycopg2": lambda: open_psycopg2(False),
        "psycopg2 autocommit": lambda: open_psycopg2(True),
        "SQLAlchemy Connection": lambda: Alchemy(sqlalchemy.create_engine(blocking).connect()),
        "SQLAlchemy Session": lambda: Alchemy(Session(sqlalchemy.create_engine(blocking))),
        "SQLAlchemy AsyncSession": lambda: AsyncAlchemy(
            AsyncSession(create_async_engine(asynchronous, connect_args=unprepared))
        ),
        "Django": lambda: open_django("postgresql", address),
    }


def mysql_kinds(url):
    address = sqlalchemy.make_url(url)
    options = {"host": address.host, "port": address.port, "user": address.username}
    blocking = address.set(drivername="mysql+pymysql")
    asynchronous = address.set(drivername="mysql+aiomysql")

    async def open_aiomysql():
        return await aiomysql.connect(**options, db=address.database)

    return {
        "PyMySQL": lambda: Blocking(pymysql.connect(**options, database=address.database)),
        "PyMySQL autocommit": lambda: Blocking(pymysql.connect(**options, database=address.database, autocommit=True)),
        "aiomysql": lambda: Async(wait(open_aiomysql())),
        "SQLAlchemy Session": lambda: Alchemy(Session(sqlalchemy.create_engine(blocking))),
        "SQLAlchemy AsyncConnection": lambda: AsyncAlchemy(wait(create_async_engine(asynchronous).connect().start())),
        "Django": lambda: open_django("mysql", address),
    }
