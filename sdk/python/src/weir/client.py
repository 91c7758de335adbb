"""A client for applications: publish and read records, run SQL, look up or follow materialized views, and run workflows.

It uses Weir's plain HTTP API and only the standard library. Numbers keep all their digits: those with a fraction are
returned as Decimal.
"""

from __future__ import annotations

import base64
import http.client
import json
import os
import random
import selectors
import ssl
import threading
import time
from collections.abc import Generator, Iterable, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from typing import Any, Literal
from urllib.parse import quote, urlencode, urlsplit
from uuid import UUID, uuid4

Row = dict[str, Any]
Op = Literal["insert", "update_before", "update_after", "delete"]

# The server writes to a stream at least every 15 seconds.
_STREAM_TIMEOUT = 45.0
_RESULT_WAIT = 25.0  # below the idle timeouts of common proxies
_FIRST_BACKOFF, _MAX_BACKOFF = 0.1, 5.0
_RETRIED_CODES = ("unavailable", "internal", "unknown")


class WeirError(Exception):
    """An error response. code is a Connect error code, such as "not_found"."""

    def __init__(self, code: str, message: str, hint: str = "") -> None:
        super().__init__(f"{message}; {hint}" if hint else message)
        self.code, self.message, self.hint = code, message, hint


@dataclass(frozen=True)
class Record:
    """A record. Its value is stored as JSON, except that bytes are stored unchanged and None is a tombstone."""

    value: Any
    key: str | bytes | None = None
    headers: Mapping[str, str] = field(default_factory=dict)
    time: datetime | None = None


@dataclass(frozen=True)
class StoredRecord(Record):
    """A record that was read. cursor resumes the read after it. damage says why its message cannot be decoded."""

    partition: int = 0
    sequence: int = 0
    cursor: str = ""
    damage: str = ""


@dataclass(frozen=True)
class Column:
    name: str
    type: str


@dataclass(frozen=True)
class Result:
    """The result of a query. skipped counts the input records that could not be decoded, and reason is the first error."""

    columns: list[Column]
    rows: list[Row]
    notes: list[str]
    skipped: int
    reason: str


@dataclass(frozen=True)
class View:
    name: str
    pipeline: str
    columns: list[Column]
    key: list[str]


@dataclass(frozen=True)
class Change:
    op: Op
    row: Row


@dataclass(frozen=True)
class Event:
    """A step of a subscription.

    If snapshot is set, discard all rows before you apply the changes. If consistent is true, your rows then equal the view
    at a committed checkpoint. cursor resumes the subscription after this event.
    """

    snapshot: View | None
    changes: list[Change]
    cursor: str
    consistent: bool


@dataclass(frozen=True)
class Session:
    """A short-lived token that can only look up and subscribe to the rows that it is bound to."""

    token: str = field(repr=False)
    expires: datetime


class Client:
    """A client of one namespace. It is thread-safe, and keeps one connection per thread.

    The defaults come from WEIR_SERVER, WEIR_TOKEN and WEIR_NAMESPACE. timeout limits each wait for the server, and
    reconnect_for how long an interrupted stream is retried, both in seconds.
    """

    def __init__(
        self,
        url: str | None = None,
        *,
        token: str | None = None,
        namespace: str | None = None,
        timeout: float = 60,
        reconnect_for: float = 300,
        tls: ssl.SSLContext | None = None,
    ) -> None:
        url = url or os.environ.get("WEIR_SERVER") or "http://127.0.0.1:7070"
        self._url = urlsplit(url if "://" in url else f"http://{url}")
        if self._url.scheme not in ("http", "https"):
            raise ValueError(f"invalid server URL {url!r}: expected http or https")
        token = token or os.environ.get("WEIR_TOKEN")
        self._headers = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {token}"} if token else {})
        self._namespace = namespace or os.environ.get("WEIR_NAMESPACE")
        self._timeout, self._reconnect_for, self._tls = timeout, reconnect_for, tls
        self._local = threading.local()

    def publish(self, topic: str, value: Any, *, key: str | bytes | None = None, idempotency_key: str | None = None) -> None:
        """Stores one record. Records with the same key stay in order."""
        self.publish_batch(topic, [Record(value, key)], idempotency_key=idempotency_key)

    def write(self, topic: str, records: Iterable[Record], *, idempotency_key: str | None = None) -> str:
        """Is like publish_batch, but returns the position of the records. Pass it to a read as after."""
        self.publish_batch(topic, records, idempotency_key=idempotency_key)
        return str(self._local.position or "now")

    def publish_batch(self, topic: str, records: Iterable[Record], *, idempotency_key: str | None = None) -> None:
        """Stores up to 10,000 records. Repeating a call with the same idempotency key stores no record twice."""
        headers = {"Idempotency-Key": idempotency_key} if idempotency_key else {}
        self._call(f"topics/{_segment(topic)}/batch", body=[_encode_record(r) for r in records], headers=headers)

    def read(self, topic: str, *, start: str | int = "start", follow: bool = False) -> Generator[StoredRecord]:
        """Reads a topic from "start", "end", a sequence number or a cursor. With follow, it waits for new records."""
        for r in self._stream(f"topics/{_segment(topic)}/records", {"follow": str(follow).lower()}, "from", str(start), follow):
            yield _decode_record(r)

    def sql(self, query: str, *parameters: Any, after: str = "") -> Result:
        """Runs a query. The parameters are the values of $1, $2, ..."""
        r = self._call("sql", _after(after), body={"sql": query, "parameters": [_encode_parameter(p) for p in parameters]})
        columns = [Column(c["name"], c["type"]) for c in r["columns"]]
        rows = [{c.name: value for c, value in zip(columns, row, strict=True)} for row in r["rows"]]
        return Result(columns, rows, r.get("notes", []), r.get("skipped", 0), r.get("reason", ""))

    def views(self) -> list[View]:
        """Lists the materialized views."""
        return [_decode_view(v) for v in self._call("views")["views"]]

    def lookup(self, view: str, *key: Any, after: str = "") -> Row | None:
        """Returns the row of a view that has the given key columns."""
        return next(iter(self.lookup_many(view, [key], after=after)), None)

    def lookup_many(self, view: str, keys: Iterable[Any], *, after: str = "") -> list[Row]:
        """Returns the rows of up to 1,000 keys, from one checkpoint. A key of several columns is a tuple."""
        texts = [_encode_key(k) for k in keys]
        return self._call(f"views/{_segment(view)}/rows", {"key": texts} | _after(after))["rows"] if texts else []

    def lookup_prefix(self, view: str, *prefix: Any, after: str = "") -> list[Row]:
        """Returns the rows whose leading key columns have the given values. With a session token, omit them for its own rows."""
        return list(self._call(f"views/{_segment(view)}/rows", {"prefix": _encode_prefix(prefix)} | _after(after))["rows"])

    def subscribe(self, view: str, *, keys: Sequence[Any] | None = None, prefix: Any = (), cursor: str = "") -> Generator[Event]:
        """Yields a snapshot of a view, of some keys or of a key prefix, and then the committed changes. It reconnects by itself."""
        if keys is not None and (isinstance(keys, str | bytes) or not keys):
            raise ValueError("keys must be a list of at least one key, or None for all rows")
        query = {"key": [_encode_key(k) for k in keys or ()], "prefix": _encode_prefix(prefix)}
        for e in self._stream(f"views/{_segment(view)}/changes", query, "cursor", cursor, True):
            snapshot = _decode_view(e["snapshot"]) if "snapshot" in e else None
            yield Event(snapshot, [Change(c["op"], c["row"]) for c in e["changes"]], e["cursor"], e["consistent"])

    def create_session(
        self, binding: Mapping[str, Any], *, views: Sequence[str] | None = None, ttl: timedelta = timedelta(minutes=15)
    ) -> Session:
        """Creates a session token that is bound to the values of leading key columns. Requires an application token."""
        return _decode_session(self._call("sessions", body={"bind": binding, "views": views, "ttl_seconds": ttl.total_seconds()}))

    def exchange_id_token(self, token_id: str, id_token: str) -> Session:
        """Exchanges an OpenID Connect ID token for a session of the application token with the ID token_id."""
        return _decode_session(self._call(f"sessions/oidc/{_segment(token_id)}", body={"id_token": id_token}))

    def call(self, type: str, id: str, value: Any, *, committed: bool = True, idempotency_key: str | None = None) -> Any:
        """Calls a stateful function with a JSON value. A reply of another type than io.weir/json is returned as bytes."""
        headers = {"Idempotency-Key": idempotency_key} if idempotency_key else {}
        return self._call(f"functions/{quote(type)}/{_segment(id)}", {"committed": committed}, _dumps(value).encode(), headers)

    def workflow(self, type: str, id: str) -> WorkflowHandle:
        """Returns the handle of a workflow, which need not exist yet."""
        return WorkflowHandle(self, f"workflows/{quote(type)}/{_segment(id).replace('.', '%2E')}")

    def close(self) -> None:
        """Closes the calling thread's connection."""
        if connection := self._local.__dict__.pop("connection", None):
            connection.close()

    def _connect(self, timeout: float) -> http.client.HTTPConnection:
        if self._url.scheme == "https":
            return http.client.HTTPSConnection(self._url.netloc, timeout=timeout, context=self._tls)
        return http.client.HTTPConnection(self._url.netloc, timeout=timeout)

    def _send(
        self, connection: http.client.HTTPConnection, path: str, query: dict[str, Any], body: Any, headers: dict[str, str]
    ) -> http.client.HTTPResponse:
        query = query | ({"namespace": self._namespace} if self._namespace else {})
        target = f"{self._url.path.rstrip('/')}/v1/{path}?{urlencode(query, doseq=True)}"
        content = body if body is None or isinstance(body, bytes) else _dumps(body)
        connection.request("GET" if body is None else "POST", target, content, self._headers | headers)
        response = connection.getresponse()
        if response.status in (200, 204):
            return response
        text = response.read().decode(errors="replace")
        try:
            error = _decode_error(json.loads(text))
        except (ValueError, KeyError, TypeError):  # not from Weir, for example from a proxy
            error = WeirError("unavailable" if response.status >= 500 else "invalid_argument", f"HTTP {response.status}: {text[:200]}")
        raise error

    def _call(self, path: str, query: dict[str, Any] | None = None, body: Any = None, headers: dict[str, str] | None = None) -> Any:
        connection = getattr(self._local, "connection", None)
        if connection is None or _dropped(connection):
            self.close()
            connection = self._local.connection = self._connect(self._timeout)
        try:
            response = self._send(connection, path, query or {}, body, headers or {})
            content, self._local.position = response.read(), response.getheader("Weir-Position")
            if response.getheader("Content-Type") == "application/octet-stream":
                return content
            return None if response.status == 204 else json.loads(content, parse_float=Decimal)
        except BaseException:
            self.close()
            raise

    def _retried(self, path: str, query: dict[str, Any], body: Any, headers: dict[str, str], limit: float | None = None) -> Any:
        """Repeats an idempotent call while the server is unavailable."""
        deadline, backoff = time.monotonic() + (self._timeout if limit is None else limit), _FIRST_BACKOFF
        while True:
            try:
                return self._call(path, query, body, headers)
            except (OSError, http.client.HTTPException, WeirError) as e:
                if (isinstance(e, WeirError) and e.code not in (*_RETRIED_CODES, "deadline_exceeded")) or time.monotonic() >= deadline:
                    raise
            time.sleep(backoff * random.uniform(0.5, 1))
            backoff = min(2 * backoff, _MAX_BACKOFF)

    def _stream(self, path: str, query: dict[str, Any], parameter: str, cursor: str, endless: bool) -> Generator[Any]:
        """Yields the events of a stream, and resumes after the last one if the connection fails."""
        deadline, backoff = 0.0, _FIRST_BACKOFF  # a stream that never opened is not retried
        while True:
            opened = False
            try:
                with closing(self._connect(_STREAM_TIMEOUT)) as connection:
                    response = self._send(connection, path, query | {parameter: cursor}, None, {})
                    opened, cursor = True, response.getheader("Weir-Cursor", cursor)
                    for line in _lines(response):
                        event = json.loads(line, parse_float=Decimal)
                        if "error" in event:
                            raise _decode_error(event["error"])
                        cursor, backoff = event["cursor"], _FIRST_BACKOFF
                        yield event
                if not endless:
                    return
            except (OSError, http.client.HTTPException, WeirError) as e:
                if (isinstance(e, WeirError) and e.code not in _RETRIED_CODES) or (not opened and time.monotonic() >= deadline):
                    raise
            if opened:
                deadline = time.monotonic() + self._reconnect_for
            time.sleep(backoff * random.uniform(0.5, 1))
            backoff = min(2 * backoff, _MAX_BACKOFF)


@dataclass(frozen=True)
class WorkflowStatus:
    """A workflow as of the latest checkpoint. Values that are neither JSON nor text are bytes."""

    state: Literal["scheduled", "running", "paused", "completed", "failed", "canceled", "terminated"]
    ended: bool
    awaiting: str
    error: str
    progress: Any
    result: Any
    next_start: datetime | None


class WorkflowError(WeirError):
    """Raised for the result of a workflow that has failed, or was canceled or terminated."""

    def __init__(self, status: WorkflowStatus) -> None:
        super().__init__("aborted", status.error or f"the workflow was {status.state}")
        self.status = status


class WorkflowHandle:
    """One workflow ID. Values are sent as JSON, except that bytes are sent unchanged."""

    def __init__(self, client: Client, path: str) -> None:
        self._client, self._path = client, path

    def start(
        self,
        value: Any,
        *,
        typename: str | None = None,
        delay: timedelta | None = None,
        at: datetime | None = None,
        cron: str | None = None,
        time_zone: str | None = None,
        reuse: bool = False,
        idempotency_key: str | None = None,
    ) -> bool:
        """Starts the workflow. Returns False if its ID exists; with reuse, only if that workflow has not ended."""
        query = {
            "delay": None if delay is None else f"{delay.total_seconds():f}s",
            "at": at and at.astimezone(UTC).isoformat(),
            "cron": cron,
            "time_zone": time_zone,
            "reuse": reuse,
        }
        return bool(self._post("start", {k: v for k, v in query.items() if v is not None}, typename, value, idempotency_key)["created"])

    def signal(self, typename: str, value: Any, *, idempotency_key: str | None = None) -> None:
        """Stores a signal, which is buffered until the workflow awaits it."""
        self._post("signal", {}, typename, value, idempotency_key)

    def cancel(self, *, force: bool = False) -> None:
        """Requests the cancellation. With force, the workflow cannot compensate."""
        self._client._call(f"{self._path}/cancel", {"force": force}, b"")

    def status(self) -> WorkflowStatus:
        """Returns the status without waiting."""
        return _decode_status(self._client._call(self._path))

    def result(self, timeout: float = float("inf")) -> Any:
        """Waits for the workflow, even while it is paused, and returns its reply. Raises TimeoutError after timeout seconds."""
        client, deadline = self._client, time.monotonic() + timeout
        while True:
            left = max(deadline - time.monotonic(), 0.001)
            wait = f"{min(left, client._timeout / 2, _RESULT_WAIT):f}s"
            status = _decode_status(client._retried(self._path, {"wait": wait}, None, {}, min(left, client._reconnect_for)))
            if status.state == "completed":
                return status.result
            if status.ended:
                raise WorkflowError(status)
            if time.monotonic() >= deadline:
                raise TimeoutError(f"the workflow is still {status.state}")

    def _post(self, action: str, query: dict[str, Any], typename: str | None, value: Any, key: str | None) -> Any:
        if isinstance(value, bytes):
            typename = typename or "io.weir/bytes"
        else:
            value = (value if typename == "io.weir/text" else _dumps(value)).encode()
        headers = {"Idempotency-Key": key or str(uuid4()), "Weir-Typename": typename or "io.weir/json"}
        return self._client._retried(f"{self._path}/{action}", query, value, headers)


def _decode_status(w: dict[str, Any]) -> WorkflowStatus:
    progress, result = (base64.b64decode(w[f"{name}_base64"]) if f"{name}_base64" in w else w.get(name) for name in ("progress", "result"))
    next_start = datetime.fromisoformat(w["next_start"]) if "next_start" in w else None
    return WorkflowStatus(w["state"], w["ended"], w.get("awaiting", ""), w.get("error", ""), progress, result, next_start)


def _dropped(connection: http.client.HTTPConnection) -> bool:
    """Reports whether the server has closed an idle connection, which makes it readable."""
    if connection.sock is None:
        return True
    with selectors.DefaultSelector() as selector:
        selector.register(connection.sock, selectors.EVENT_READ)
        return bool(selector.select(0))


def _lines(response: http.client.HTTPResponse) -> Generator[bytes]:
    # Unlike readline, read1 fails if the response is truncated.
    pending: list[bytes] = []
    while chunk := response.read1(1 << 16):
        *ends, rest = chunk.split(b"\n")
        for end in ends:
            if line := b"".join([*pending, end]):
                yield line
            pending.clear()
        pending.append(rest)


def _after(positions: str) -> dict[str, Any]:
    return {"after": positions} if positions else {}


def _segment(name: str) -> str:
    return quote(name, safe="")


def _dumps(value: Any) -> str:
    """Like json.dumps, but writes a Decimal as a number with all its digits."""
    if isinstance(value, Decimal) and value.is_finite():
        return f"{value:f}"
    if isinstance(value, Mapping):
        return "{" + ",".join(f"{json.dumps(str(k))}:{_dumps(v)}" for k, v in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "[" + ",".join(map(_dumps, value)) + "]"
    if isinstance(value, UUID):
        return f'"{value}"'
    return json.dumps(value.isoformat() if isinstance(value, date) else value, allow_nan=False)


def _encode_parameter(value: Any) -> Any:
    if isinstance(value, list | tuple):
        return [_encode_parameter(v) for v in value]
    if isinstance(value, datetime) and value.utcoffset() is not None:
        return {"timestamp": value.astimezone(UTC)}
    if isinstance(value, bytes):
        return {"base64": base64.b64encode(value).decode()}
    # Without a decimal place, SQL would treat a whole Decimal as an integer.
    return Decimal(f"{value:f}.0") if isinstance(value, Decimal) and value.is_finite() and "." not in f"{value:f}" else value


def _encode_key(key: Any) -> str:
    return _dumps(key if isinstance(key, list | tuple) else [key])


def _encode_prefix(prefix: Any) -> list[str]:
    return [] if prefix == () else [_encode_key(prefix)]


def _decode_session(s: dict[str, str]) -> Session:
    return Session(s["token"], datetime.fromisoformat(s["expires"]))


def _encode_record(r: Record) -> dict[str, Any]:
    out: dict[str, Any] = {"headers": r.headers, "tombstone": r.value is None}
    for name, value in (("key", r.key), ("value", r.value)):
        if isinstance(value, bytes):
            out[f"{name}_base64"] = base64.b64encode(value).decode()
        elif value is not None:
            out[name] = value
    return out | ({"time": r.time.astimezone(UTC)} if r.time else {})


def _decode_record(r: dict[str, Any]) -> StoredRecord:
    key, value = (base64.b64decode(r[f"{name}_base64"]) if f"{name}_base64" in r else r.get(name) for name in ("key", "value"))
    if "value_text" in r:
        value = r["value_text"].encode()
    at = datetime.fromisoformat(r["time"]) if "time" in r else None
    return StoredRecord(value, key, r.get("headers", {}), at, r["partition"], r["sequence"], r["cursor"], r.get("damage", ""))


def _decode_view(v: dict[str, Any]) -> View:
    return View(v["name"], v["pipeline"], [Column(c["name"], c["type"]) for c in v["columns"]], v["key"])


def _decode_error(e: dict[str, str]) -> WeirError:
    return WeirError(e["code"], e["message"], e.get("hint", ""))
