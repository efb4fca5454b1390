"""Gives the SQL fence one interface to the connections of several database libraries.

The interface is asynchronous. For a blocking connection its coroutines never suspend, and `complete` runs them.
"""

import re
from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Coroutine, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, ExitStack, asynccontextmanager, suppress
from functools import cache, partial
from importlib import import_module
from inspect import isawaitable, iscoroutinefunction
from typing import Any

from . import _fence_sql as statements
from ._errors import FenceError
from ._fence_sql import MYSQL, POSTGRESQL, TRANSACTION_IN_PROGRESS, Dialect, code_of
from ._reactor import logger

Values = Mapping[str, object]
Row = Sequence[Any]

_PARAMETER = re.compile(r"(?<!:):(\w+)")
_DIALECTS = {
    **dict.fromkeys(["postgresql", "psycopg", "psycopg2"], POSTGRESQL),
    **dict.fromkeys(["mysql", "mariadb", "pymysql", "MySQLdb", "aiomysql"], MYSQL),
}
# The transaction states of libpq.
_IN_TRANSACTION, _ABORTED = 2, 3
#: The status of a psycopg2 connection that will send BEGIN before its next statement.
_READY = 1
_ENDED = (
    "the transaction was rolled back or committed before the end of the block, and only what your own code has "
    "committed is saved; leave the commit to the fence, and let errors leave the block or run the statement in a "
    "savepoint"
)


def complete[T](coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that never suspends."""
    try:
        coroutine.send(None)
    except StopIteration as stop:
        result: T = stop.value
        return result
    raise RuntimeError("a blocking connection returned an awaitable")


async def _resolve(value: Any) -> Any:
    return await value if isawaitable(value) else value


def _is_autocommit(connection: Any) -> bool:
    getter = getattr(connection, "get_autocommit", None)
    return bool(getter()) if getter else getattr(connection, "autocommit", None) is True


@cache
def _warn_of_other_bind(url: str) -> None:
    """This is not an error, because the other bind may have data that the lock does not protect."""
    logger.warning(
        "a fenced session has used a second connection, to %s, whose statements are not fenced. "
        "Give the protected tables the session's default bind.",
        url,
    )


@cache
def _warn_of_rollback() -> None:
    """This is not an error, because psycopg2 does not reveal which of the two methods was called."""
    logger.warning(
        "a fenced block has saved nothing, because it ended with rollback(), or with commit() after a failed "
        "statement. Leave the commit to the fence, and raise an exception to roll back."
    )


def _dialect_of(name: str) -> Dialect:
    if name not in _DIALECTS:
        raise TypeError(f"the fence supports PostgreSQL, MySQL and MariaDB, not {name}")
    return _DIALECTS[name]


class Driver(ABC):
    dialect: Dialect
    is_async = False
    #: Whether a statement outside `transaction` is committed immediately.
    is_autocommit = False

    @asynccontextmanager
    async def block(self, _transaction_id: object, /) -> AsyncIterator[None]:
        """Surrounds the application's block, and fails unless the transaction that has passed the check outlasts it."""
        yield
        await self._require_intact()

    @asynccontextmanager
    async def _block_with_own_end(self, target: Any) -> AsyncIterator[None]:
        """Lets a block end with `target.rollback()`, or `target.commit()` after the same check as the fence's own."""
        originals = {action: getattr(target, action) for action in ("commit", "rollback")}
        own_attributes = originals.keys() & vars(target)
        count_at_end: int | None = None

        async def end(action: str) -> None:
            nonlocal count_at_end
            if count_at_end is None:
                if action == "commit":
                    await self._require_intact()
                await _resolve(originals[action]())
                count_at_end = await self._count_statements()
            elif await self._count_statements() != count_at_end:
                raise FenceError(_ENDED)

        for action in originals:
            setattr(target, action, partial(end if self.is_async else lambda name: complete(end(name)), action))
        try:
            yield
        finally:
            for action, original in originals.items():
                delattr(target, action)
                if action in own_attributes:
                    setattr(target, action, original)
        await (self._require_intact() if count_at_end is None else end("commit"))

    async def _count_statements(self) -> int:
        """Returns a number that changes when the application runs a statement, unless a framework prevents that."""
        return 0

    async def _require_intact(self) -> None:
        try:
            if not await self._prepare_commit():
                raise FenceError(_ENDED)
            if self.dialect is MYSQL:
                await self.query(statements.MYSQL_REQUIRE_MARK, {})
            elif await self.query(statements.POSTGRESQL_IS_MARKED, {}) is None:
                raise FenceError(_ENDED)
        except Exception as error:
            if code_of(error) in statements.TRANSACTION_ENDED:
                raise FenceError(_ENDED) from None
            raise

    async def _prepare_commit(self) -> bool:
        """Returns false if a framework knows that the transaction has failed or ended."""
        return True

    @asynccontextmanager
    async def connect(self) -> AsyncIterator[None]:
        """Keeps one connection for all statements."""
        yield

    @abstractmethod
    async def in_transaction(self) -> bool: ...

    @abstractmethod
    async def query(self, sql: str, values: Values) -> Row | None:
        """Returns the first row."""

    @abstractmethod
    def transaction(self) -> AbstractAsyncContextManager[None]:
        """Commits, or rolls back after an exception."""


class _DbApi(Driver):
    def __init__(self, connection: Any, dialect: Dialect) -> None:
        self._connection = connection
        self.dialect = dialect
        self.is_async = iscoroutinefunction(connection.commit)
        self.is_autocommit = _is_autocommit(connection)

    async def in_transaction(self) -> bool:
        if self.dialect is POSTGRESQL:
            return self._connection.info.transaction_status in (_IN_TRANSACTION, _ABORTED)
        try:
            await self.query("SET TRANSACTION READ WRITE", {})
        except Exception as error:
            if code_of(error) == TRANSACTION_IN_PROGRESS:
                return True
            raise
        return False

    async def query(self, sql: str, values: Values) -> Row | None:
        cursor = await _resolve(self._cursor())
        try:
            arguments = [values[name] for name in _PARAMETER.findall(sql)]
            await _resolve(self._execute(cursor, _PARAMETER.sub("%s", sql), arguments))
            rows = await _resolve(cursor.fetchall()) if cursor.description else []
        finally:
            await _resolve(cursor.close())
        if not rows:
            return None
        return tuple(rows[0].values() if isinstance(rows[0], Mapping) else rows[0])

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[None]:
        if self.is_autocommit:
            # If MySQL ended a transaction that BEGIN had started, it would commit the remaining statements unfenced.
            await (self._set_autocommit(False) if self.dialect is MYSQL else self.query("BEGIN", {}))
        try:
            yield
        except BaseException:
            with suppress(Exception):  # The server may have closed the connection.
                await self._end("rollback")
            raise
        await self._end("commit")

    async def _end(self, action: str) -> None:
        try:
            # In autocommit mode, psycopg2 ignores commit() and rollback().
            await _resolve(self.query(action, {}) if self.is_autocommit else getattr(self._connection, action)())
        finally:
            if self.is_autocommit and self.dialect is MYSQL:
                with suppress(Exception):  # The connection is closed. The outcome of the transaction stands.
                    await self._set_autocommit(True)

    async def _set_autocommit(self, is_on: bool) -> None:
        """A driver that reconnects restores the mode that was set through its own method."""
        setter = self._connection.autocommit
        await _resolve(setter(is_on) if callable(setter) else self.query(f"SET autocommit = {int(is_on)}", {}))

    def _cursor(self) -> Any:
        return self._connection.cursor()

    def _execute(self, cursor: Any, sql: str, arguments: list[object]) -> Any:
        return cursor.execute(sql, arguments)


class _MySql(_DbApi):
    _own_statements = 0

    def block(self, _transaction_id: object) -> AbstractAsyncContextManager[None]:  # type: ignore[override]
        return self._block_with_own_end(self._connection)

    async def _count_statements(self) -> int:
        row = await self.query(statements.MYSQL_COUNT_STATEMENTS, {})
        self._own_statements += 1
        return int(row[1]) - self._own_statements if row else 0


class _Psycopg2(_DbApi):
    """Lets a block end with `commit()` or `rollback()`, although those methods cannot be replaced.

    The driver begins read-only transactions, and the fence makes its own writable. Nothing after them can write.
    """

    _prefix = ""

    @asynccontextmanager
    async def connect(self) -> AsyncIterator[None]:
        readonly = self._connection.readonly
        if self.is_autocommit or readonly:
            yield
            return
        self._prefix = statements.POSTGRESQL_READ_WRITE
        if readonly is None:
            self._prefix += statements.POSTGRESQL_DEFAULT_ACCESS
        self._connection.readonly = True
        try:
            yield
        finally:
            with suppress(Exception):  # The connection is closed. The outcome of the transaction stands.
                self._connection.readonly = readonly

    @asynccontextmanager
    async def block(self, transaction_id: object) -> AsyncIterator[None]:
        try:
            yield
        except Exception as error:
            if code_of(error) == statements.READ_ONLY:
                raise FenceError(_ENDED) from error
            raise
        if self.is_autocommit or self._connection.status != _READY:
            await self._require_intact()
        elif await self.query(statements.POSTGRESQL_HAS_COMMITTED, {"id": transaction_id}) is None:
            _warn_of_rollback()

    def _execute(self, cursor: Any, sql: str, arguments: list[object]) -> Any:
        prefix = self._prefix if self._connection.status == _READY else ""
        # The prefix may contain a query, after which the isolation level cannot change.
        is_first = sql == statements.POSTGRESQL_READ_COMMITTED
        return cursor.execute(f"{sql}; {prefix}" if is_first else prefix + sql, arguments)


class _Psycopg(_DbApi):
    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[None]:
        if self.is_async:
            async with self._connection.transaction():
                yield
        else:
            with self._connection.transaction():
                yield

    def _cursor(self) -> Any:
        """The connection's own factories may use other placeholders and row types."""
        psycopg = import_module("psycopg")
        cursor = psycopg.AsyncCursor if self.is_async else psycopg.Cursor
        return cursor(self._connection, row_factory=psycopg.rows.tuple_row)

    def _execute(self, cursor: Any, sql: str, arguments: list[object]) -> Any:
        return cursor.execute(sql, arguments, prepare=False)  # PgBouncer may not support prepared statements.


class _Django(_DbApi):
    def __init__(self, connection: Any) -> None:
        super().__init__(connection, _dialect_of(connection.vendor))

    async def _prepare_commit(self) -> bool:
        return not self._connection.needs_rollback

    async def in_transaction(self) -> bool:
        return not self.is_autocommit

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[None]:
        with import_module("django.db.transaction").atomic(using=self._connection.alias):
            yield


class _SqlAlchemy(Driver):
    """Serves a Connection or a Session."""

    def __init__(self, target: Any) -> None:
        self._target = target
        self._is_session = hasattr(target, "get_bind")
        self._connection = target.get_bind() if self._is_session else target
        self.dialect = _dialect_of(self._connection.dialect.name)
        self._has_engine = hasattr(self._connection, "raw_connection")
        self._is_running = False

    def block(self, _transaction_id: object) -> AbstractAsyncContextManager[None]:  # type: ignore[override]
        return self._block_with_own_end(self._target)

    async def _prepare_commit(self) -> bool:
        if not self._connection.in_transaction() or (self._is_session and not self._target.is_active):
            return False
        # In MySQL, releasing the fence's savepoint also removes later ones, which the commit would then miss.
        while nested := self._target.get_nested_transaction():
            nested.commit()
        return True

    def _on_begin(self, _session: Any, _transaction: Any, connection: Any) -> None:
        if connection is not self._connection:
            _warn_of_other_bind(repr(connection.engine.url))

    @asynccontextmanager
    async def connect(self) -> AsyncIterator[None]:
        # A session would return its connection to the pool after every transaction.
        if self._has_engine:
            self._connection = self._connection.connect()
        try:
            if _is_autocommit(self._connection.connection.dbapi_connection):
                raise FenceError("the isolation level AUTOCOMMIT has no transactions to fence; use another level")
            yield
        finally:
            if self._has_engine:
                self._connection.close()

    async def in_transaction(self) -> bool:
        return bool(self._target.in_transaction() or (not self._has_engine and self._connection.in_transaction()))

    async def query(self, sql: str, values: Values) -> Row | None:
        statement = import_module("sqlalchemy").text(sql)
        if not self._is_running:
            with self._connection.begin():
                self._connection.execute(statement, values)
            return None
        result = self._connection.execute(statement, values)
        row: Row | None = result.first() if result.returns_rows else None
        return row

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[None]:
        with ExitStack() as stack:
            if self._is_session:
                event = import_module("sqlalchemy.event")
                event.listen(self._target, "after_begin", self._on_begin)
                stack.callback(event.remove, self._target, "after_begin", self._on_begin)
            stack.enter_context(self._target.begin())
            if self._is_session:
                self._target.connection(bind_arguments={"bind": self._connection})
                self._target.expire_all()  # Objects that were loaded earlier may predate the claim.
            self._is_running = True
            try:
                yield
            finally:
                self._is_running = False


class _AsyncSqlAlchemy(Driver):
    """Runs the blocking driver through SQLAlchemy's bridge to asyncio."""

    is_async = True

    def __init__(self, target: Any) -> None:
        self._target = target
        self._inner = _SqlAlchemy(getattr(target, "sync_session", None) or target.sync_connection)
        self.dialect = self._inner.dialect

    def block(self, transaction_id: object) -> AbstractAsyncContextManager[None]:  # type: ignore[override]
        return self._enter(self._inner.block(transaction_id))

    def connect(self) -> AbstractAsyncContextManager[None]:  # type: ignore[override]
        return self._enter(self._inner.connect())

    async def in_transaction(self) -> bool:
        return await self._inner.in_transaction()

    async def query(self, sql: str, values: Values) -> Row | None:
        row: Row | None = await self._run(self._inner.query(sql, values))
        return row

    def transaction(self) -> AbstractAsyncContextManager[None]:
        return self._enter(self._inner.transaction())

    async def _run(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        return await self._target.run_sync(lambda _: complete(coroutine))

    @asynccontextmanager
    async def _enter(self, context: AbstractAsyncContextManager[None]) -> AsyncIterator[None]:
        await self._run(context.__aenter__())
        try:
            yield
        except BaseException as error:
            await self._run(context.__aexit__(type(error), error, error.__traceback__))
            raise
        await self._run(context.__aexit__(None, None, None))


def driver_for(connection: Any) -> Driver:
    for kind in type(connection).__mro__:
        package = kind.__module__.partition(".")[0]
        if package == "django":
            return _Django(connection)
        if package == "sqlalchemy" and hasattr(connection, "session_factory"):
            return driver_for(connection())  # A scoped session.
        if package == "sqlalchemy" and hasattr(connection, "in_transaction"):
            return _AsyncSqlAlchemy(connection) if hasattr(connection, "run_sync") else _SqlAlchemy(connection)
        if package in _DIALECTS and hasattr(connection, "commit"):
            return {"psycopg": _Psycopg, "psycopg2": _Psycopg2}.get(package, _MySql)(connection, _DIALECTS[package])
    raise TypeError(
        "the fence needs a connection of psycopg, psycopg2, PyMySQL, MySQLdb, aiomysql or Django, or a SQLAlchemy "
        f"Connection or Session, not {type(connection).__module__}.{type(connection).__qualname__}; with another "
        "library on PostgreSQL, call the SQL function tenure_fence in that library's own transaction"
    )
