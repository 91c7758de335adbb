"""The profile settings and dbt's connection manager."""

from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass

from dbt.adapters.contracts.connection import AdapterResponse, Connection, ConnectionState, Credentials
from dbt.adapters.events.logging import AdapterLogger
from dbt.adapters.sql import SQLConnectionManager
from dbt.adapters.weir.client import Client, Cursor

logger = AdapterLogger("Weir")


@dataclass
class WeirCredentials(Credentials):
    database: str = "weir"  # dbt requires a name, which is never sent
    schema: str = "default"
    url: str = "http://127.0.0.1:7070"
    token: str | None = None
    ca: str | None = None
    timeout: int = 3600

    @property
    def type(self) -> str:
        return "weir"

    @property
    def unique_field(self) -> str:
        return self.url

    def _connection_keys(self) -> tuple[str, ...]:
        return ("url", "database", "schema", "ca", "timeout")


class WeirConnectionManager(SQLConnectionManager):
    TYPE = "weir"

    @classmethod
    def open(cls, connection: Connection) -> Connection:
        if connection.state != ConnectionState.OPEN:
            c = connection.credentials
            connection.handle = Client(c.url, c.schema, c.token, c.ca, c.timeout)
            connection.state = ConnectionState.OPEN
        return connection

    @classmethod
    def get_response(cls, cursor: Cursor) -> AdapterResponse:
        defines = cursor.description == [("result", "STRING")]
        for warning in cursor.omissions + (cursor.notes if defines else []):
            logger.warning(warning)
        return AdapterResponse(_message=str(cursor.rows[-1][0]) if defines and cursor.rows else "OK")

    @classmethod
    def data_type_code_to_name(cls, type_code: int | str) -> str:
        return str(type_code)

    def exception_handler(self, sql: str) -> AbstractContextManager[None]:
        return nullcontext()  # the client raises dbt's errors

    def cancel(self, connection: Connection) -> None:
        connection.handle.close()

    def begin(self) -> None:
        """Does nothing, because each statement commits by itself."""

    def commit(self) -> None:
        """See begin."""
