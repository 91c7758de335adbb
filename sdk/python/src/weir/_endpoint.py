"""Endpoints, and the driver of the handlers that await them. Workflows have their own driver in _tasks.py.

A handler that awaits a missing response is abandoned. The host discards its effects, sends its requests, and calls it
again from the start. A handler runs in rounds: it receives the responses to the requests of a round only when all of its
branches are waiting. Concurrent branches therefore interleave in the same way in every replay.
"""

from __future__ import annotations

import dataclasses
import json as _json
import types
from collections.abc import Awaitable, Callable, Generator, Iterable, Mapping
from contextvars import copy_context
from json.encoder import c_make_encoder  # type: ignore[attr-defined]
from json.encoder import encode_basestring_ascii as _quote
from typing import Any, TypedDict, Unpack

from . import _host, _tasks
from ._coroutines import NeverAwaited, check_awaited
from ._outcome import raise_step_error, scan_json, split_response
from ._steps import Step

_SUSPEND = object()
_abandoning = False
_round = 0
_missing = False  # a request of the current round has no response
_unread: dict[Pending, str] = {}  # the heads of the requests that the handler has issued and not awaited


class _Headers(dict[str, str]):
    """Headers with lowercase names, which can be looked up in any case."""

    def __getitem__(self, name: str) -> str:
        return super().__getitem__(name.lower())

    def __contains__(self, name: object) -> bool:
        return isinstance(name, str) and super().__contains__(name.lower())

    def get(self, name: str, default: Any = None) -> Any:
        return super().get(name.lower(), default)


@dataclasses.dataclass(slots=True)
class EndpointResponse:
    """A server's response. A status such as 404 does not raise an exception."""

    status: int = 200
    body: bytes = b""
    headers: dict[str, str] = dataclasses.field(default_factory=dict)
    """The headers, by lowercase name."""

    @property
    def ok(self) -> bool:
        """Whether the status is from 200 to 299."""
        return 200 <= self.status < 300

    @property
    def text(self) -> str:
        """The body, decoded with the charset of its Content-Type, or else as UTF-8."""
        charset = self.headers.get("content-type", "").lower().partition("charset=")[2]
        try:
            return self.body.decode(charset.partition(";")[0].strip('" ') or "utf-8")
        except LookupError:
            return self.body.decode()

    def json(self) -> Any:
        """The body, decoded as JSON."""
        try:
            text = self.body.decode().removeprefix("\ufeff").strip(" \t\r\n")
            try:
                value, end = scan_json(text, 0)
            except StopIteration:
                end = -1
            return value if end == len(text) else _json.loads(text)  # which raises
        except ValueError as e:
            raise ValueError(f"the response with status {self.status} is not JSON: {e}") from None

    def raise_for_status(self) -> None:
        """Raises EndpointError unless the status is from 200 to 299."""
        if not self.ok:
            raise EndpointError(f"the response has status {self.status}", self)


class EndpointError(Exception):
    """Raised for a request that was invalid or failed in all of its attempts."""

    def __init__(self, message: str, response: EndpointResponse | None = None) -> None:
        super().__init__(message)
        self.response = response or EndpointResponse(0)
        """The response to the last attempt. Its status is 0 if there was none."""


class Options(TypedDict, total=False):
    """The optional parts of a request."""

    json: Any
    body: bytes | str
    params: Mapping[str, Any] | Iterable[tuple[str, Any]] | None
    headers: Mapping[str, str | None] | None


_OPTIONS = frozenset(Options.__annotations__)


def _issue(head: str, body: bytes) -> bytes:
    """Passes a request to the host. Returns its response, which is empty if it has not arrived."""
    global _missing
    if _abandoning:  # stops a finally block that would mistake the suspension for the end of the handler
        raise GeneratorExit
    encoded: bytes | None = _host.current.request(head.encode() + b"\n" + body)
    if encoded is None:
        _missing = True
    return encoded or b""


@types.coroutine
def _end_round() -> Generator[Any]:
    """Waits until the responses of the current round are delivered."""
    yield _SUSPEND


def _response(head: dict[str, Any], body: bytes) -> EndpointResponse:
    response = EndpointResponse(head["status"], body, _Headers(head["headers"] or ()))
    if "code" in head:
        raise_step_error(head, response)
    if head["error"]:
        raise EndpointError(head["error"], response)
    return response


def _never_awaited(head: str, error: object) -> EndpointError:
    request = _json.loads(head)
    return EndpointError(f"a {request['method']} request to {request['endpoint']} failed and was never awaited: {error}")


class _RequestStep(Step[EndpointResponse]):
    """A request that a workflow has issued."""

    __slots__ = ("_head",)

    def __init__(self, head: str, body: bytes) -> None:
        super().__init__()
        self._head = head
        self._issue(head, body)
        self._scheduler.required[self] = None

    def _activate(self) -> None:
        super()._activate()
        if not self._started:  # from now on, the handler waits for it only through the branch that awaits it
            self._scheduler.required.pop(self, None)

    def _receive(self, head: dict[str, Any], body: bytes) -> None:
        self._finish(_response(head, body))

    def _unawaited_error(self, error: BaseException) -> BaseException:
        return _never_awaited(self._head, error)


class Pending:
    """A request that has been issued. Requests that are issued before the next await run concurrently."""

    __slots__ = ("_encoded", "_round")

    def __init__(self, encoded: bytes) -> None:
        self._encoded = encoded
        self._round = _round

    def __await__(self) -> Generator[Any, None, EndpointResponse]:
        _unread.pop(self, None)
        if self._round == _round:
            yield _SUSPEND
        return _response(*split_response(self._encoded))


class Endpoint:
    """An HTTP API that the pipeline file declares under endpoints, with the name of the parameter."""

    __slots__ = ("name",)

    def __init__(self, name: str) -> None:
        self.name = name

    def request(self, method: str, path: str = "", **options: Unpack[Options]) -> Awaitable[EndpointResponse]:
        """Issues a request. The path is relative to the endpoint's URL."""
        return self._request(method.upper(), path, options)

    def _request(self, method: str, path: str, options: Options) -> Awaitable[EndpointResponse]:
        for name in options:
            if name not in _OPTIONS:
                raise TypeError(f"unknown request option {name}; use json, body, params or headers")
        body, fields = options.get("body", b""), ""
        if not isinstance(body, (str, bytes, bytearray, memoryview)):
            raise TypeError(f"the body must be str or bytes, got {type(body).__name__}; use json= to send JSON")
        if "json" in options:
            if body:
                raise TypeError("a request cannot have both json and body")
            body, fields = "".join(_encode(options["json"], 0)), '"content-type":"application/json"'
        if "headers" in options:
            headers = {name.lower(): _header_value(value) for name, value in _pairs(options["headers"])}
            if fields:
                headers.setdefault("content-type", "application/json")
            fields = ",".join([f"{_quote(name)}:{_quote(value)}" for name, value in headers.items()])
        if params := options.get("params"):
            from urllib.parse import urlencode

            pairs = [(name, v) for name, value in _pairs(params) for v in (value if isinstance(value, list | tuple) else [value])]
            if query := urlencode(_pairs(pairs), doseq=True):
                path += ("&" if "?" in path else "?") + query
        head = f'{{"endpoint":{_quote(self.name)},"method":{_quote(method)},"path":{_quote(path)},"headers":{{{fields}}}}}'
        data = body.encode() if isinstance(body, str) else body
        if _tasks.current:
            return _RequestStep(head, data)
        pending = Pending(_issue(head, data))
        _unread[pending] = head
        return pending

    def get(self, path: str = "", **options: Unpack[Options]) -> Awaitable[EndpointResponse]:
        """Issues a GET request."""
        return self._request("GET", path, options)

    def post(self, path: str = "", **options: Unpack[Options]) -> Awaitable[EndpointResponse]:
        """Issues a POST request."""
        return self._request("POST", path, options)

    def put(self, path: str = "", **options: Unpack[Options]) -> Awaitable[EndpointResponse]:
        """Issues a PUT request."""
        return self._request("PUT", path, options)

    def patch(self, path: str = "", **options: Unpack[Options]) -> Awaitable[EndpointResponse]:
        """Issues a PATCH request."""
        return self._request("PATCH", path, options)

    def delete(self, path: str = "", **options: Unpack[Options]) -> Awaitable[EndpointResponse]:
        """Issues a DELETE request."""
        return self._request("DELETE", path, options)


def _pairs(given: Any) -> list[tuple[str, Any]]:
    """Returns the items of a mapping or of a list of pairs, without those whose value is None."""
    if isinstance(given, (str, bytes)):
        raise TypeError("params and headers must be a mapping or a list of pairs, got a string")
    items = given.items() if hasattr(given, "items") else given or ()
    return [(name, value) for name, value in items if value is not None]


def _header_value(value: Any) -> str:
    if isinstance(value, str):  # str() would return the name of an enum member
        return value
    return value.decode() if isinstance(value, bytes) else str(value)


def _plain(value: Any) -> Any:
    """Converts rows, times and decimals for JSON."""
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return dataclasses.asdict(value)
    if hasattr(value, "isoformat"):
        return value.isoformat()
    if type(value).__name__ == "Decimal":
        return str(value)
    raise TypeError(f"a {type(value).__name__} cannot be converted to JSON")


# Compact JSON without NaN. JSONEncoder.encode would make this encoder again for each request.
_encode = c_make_encoder(None, _plain, _quote, None, ":", ",", False, False, False)


_Steps = Generator[Any, None, Any]


def _advance(steps: _Steps) -> None:
    """Runs an awaitable until it waits for the next round. Raises StopIteration if it completes."""
    if next(steps) is not _SUSPEND:
        _abandon(steps)
        raise TypeError(_tasks.UNSUPPORTED)


def _abandon(steps: _Steps) -> None:
    global _abandoning
    before, _abandoning = _abandoning, True
    try:
        steps.close()
    except Exception:  # the host discards this run
        pass
    finally:
        _abandoning = before


async def gather_in_rounds(awaitables: tuple[Awaitable[Any], ...], return_exceptions: bool) -> list[Any]:
    """Implements weir.gather outside of workflows."""
    results: list[Any] = [None] * len(awaitables)
    errors: list[Exception] = []
    running = {i: (copy_context(), awaitable.__await__()) for i, awaitable in enumerate(awaitables)}
    try:
        while running:
            for i, (context, steps) in list(running.items()):
                try:
                    context.run(_advance, steps)
                    continue
                except StopIteration as done:
                    results[i] = done.value
                except Exception as e:
                    results[i] = e
                    errors.append(e)
                del running[i]
            if running:
                await _end_round()
    finally:
        for context, steps in running.values():
            context.run(_abandon, steps)
    if errors and not return_exceptions:
        raise errors[0]
    return results


def _check_awaited(coroutines: list[str]) -> None:
    """Fails a completed handler that has lost work or an error because an await is missing."""
    check_awaited(coroutines)
    for pending, head in _unread.items():
        if error := split_response(pending._encoded)[0]["error"]:
            raise _never_awaited(head, error)


def synchronous(call: Callable[..., Awaitable[Any]]) -> Callable[..., Any]:
    """Wraps an async handler. The wrapper returns None if the handler is suspended."""

    def run(*arguments: Any) -> Any:
        global _missing, _round
        steps, _missing = call(*arguments).__await__(), False
        _unread.clear()
        with NeverAwaited() as coroutines:
            try:
                while not _missing:
                    _round += 1
                    _advance(steps)
            except StopIteration as done:
                if isinstance(done.value, types.CoroutineType):
                    coroutines.append(done.value.__qualname__)
                    done.value.close()
                if not _missing:  # otherwise the host runs the handler again
                    _check_awaited(coroutines)
                    return done.value
            _abandon(steps)
        return None

    # Like an asyncio task, each run has its own context variables.
    return lambda *arguments: copy_context().run(run, *arguments)
