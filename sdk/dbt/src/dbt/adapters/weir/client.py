"""A client for Weir's HTTP API, with the part of DB-API that dbt uses."""

from decimal import Decimal
from typing import Any

import requests
from dbt_common.exceptions import DbtDatabaseError

CONNECT_TIMEOUT = 10  # seconds


def identifier(name: str) -> str:
    """Returns name as a quoted SQL identifier."""
    return "`" + name.replace("`", "``") + "`"


def literal(value: object) -> str:
    """Returns the text of a value as a SQL string literal."""
    text = str(value).lower() if isinstance(value, bool) else format(value, "f") if isinstance(value, Decimal) else str(value)
    return "'" + text.replace("'", "''") + "'"


class Client:
    """A connection to one server. Its queries use one namespace by default."""

    def __init__(self, url: str, namespace: str, token: str | None, ca: str | None, timeout: int) -> None:
        self._url, self._namespace, self._ca, self._timeout = url.rstrip("/"), namespace, ca, timeout
        self._session = requests.Session()
        if token:
            self._session.headers["Authorization"] = "Bearer " + token

    def rpc(self, method: str, **request: object) -> dict[str, Any]:
        return self._post("/weir.v1." + method, request, {})

    def query(self, sql: str, namespace: str | None = None, after: str = "") -> dict[str, Any]:
        return self._post("/v1/sql", {"sql": sql}, {"namespace": namespace or self._namespace, "after": after})

    def _post(self, path: str, body: dict[str, object], parameters: dict[str, str]) -> dict[str, Any]:
        try:
            response = self._session.post(
                self._url + path, json=body, params=parameters, timeout=(CONNECT_TIMEOUT, self._timeout), verify=self._ca or True
            )
        except requests.RequestException as error:
            raise DbtDatabaseError(f"the request to Weir failed: {error}") from error
        try:
            result: dict[str, Any] = response.json(parse_float=Decimal)
        except ValueError as error:
            raise DbtDatabaseError(f"the response of {self._url} is not JSON (HTTP status {response.status_code})") from error
        if not response.ok:
            hint = "\nHint: " + result["hint"] if result.get("hint") else ""
            raise DbtDatabaseError(result.get("message", response.reason) + hint)
        return result

    def cursor(self) -> "Cursor":
        return Cursor(self)

    def rollback(self) -> None:
        """Does nothing, because each statement commits by itself."""

    def close(self) -> None:
        self._session.close()


class Cursor:
    """The buffered result of one script."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self.description: list[tuple[str, str]] = []
        self.rows: list[list[Any]] = []
        self.notes: list[str] = []
        self.omissions: list[str] = []

    def execute(self, sql: str, bindings: object = None) -> None:
        if bindings:
            raise DbtDatabaseError("dbt-weir does not support bound parameters")
        result = self._client.query(sql, after="topics")  # a test must not pass because a new view is still empty
        self.description = [(column["name"], column["type"]) for column in result["columns"]]
        self.rows, self.notes = result["rows"], result.get("notes", [])
        self.omissions = [view["message"] for view in result.get("incomplete", [])]
        if result.get("skipped"):
            self.omissions.append(f"{result['skipped']} input records were skipped; first error: {result['reason']}")

    def fetchone(self) -> list[Any] | None:
        return next(iter(self.fetchmany(1)), None)

    def fetchmany(self, size: int) -> list[list[Any]]:
        first, self.rows = self.rows[:size], self.rows[size:]
        return first

    def fetchall(self) -> list[list[Any]]:
        return self.fetchmany(len(self.rows))
