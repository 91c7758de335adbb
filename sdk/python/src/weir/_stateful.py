"""Stateful functions, which have an address and exchange messages. Messages are rows; see section 9 of abi/README.md."""

from __future__ import annotations

import dataclasses
import json
import typing
from binascii import a2b_base64
from collections.abc import Callable
from datetime import timedelta
from typing import Any

from . import _host, _json, _schema
from ._function import GIVEN, ROW, STATE, Function, Handler, Port, _bare
from ._handles import EventTimer, Kind, Output, ProcessingTimer

SEND, SEND_AFTER, CANCEL = range(3)
ANSWER = "io.weir/answer"


@dataclasses.dataclass(slots=True)
class Received:
    """An incoming message."""

    id: str
    caller_type: str | None
    caller_id: str | None
    typename: str
    value: bytes | None


@dataclasses.dataclass(slots=True)
class Sent:
    """A message to another function."""

    type: str
    id: str
    typename: str
    value: bytes | None
    op: _schema.int8
    delay_ms: int
    token: str | None


@dataclasses.dataclass(slots=True)
class Given:
    """A message to an egress."""

    egress: str
    typename: str
    key: bytes | None
    value: bytes | None


@dataclasses.dataclass(slots=True)
class Asked:
    """An HTTP request."""

    method: str
    url: str
    headers: str | None
    body: bytes | None
    handler: str
    payload: bytes | None
    timeout_ms: int
    attempts: _schema.int32


@dataclasses.dataclass(frozen=True, slots=True)
class Address:
    """Identifies an instance of a stateful function. The instance is created by its first message."""

    type: str
    id: str


@dataclasses.dataclass(slots=True)
class Response:
    """The outcome of an HTTP request. Every request gets one after its last attempt."""

    status: int
    headers: dict[str, str]
    body: bytes
    payload: bytes
    """The payload that was passed with the request."""
    error: str
    """Why the request failed. It is empty on success."""


def typename[C: type](name: str) -> Callable[[C], C]:
    """Sets the type name of a message class: put @weir.typename("shop/order") above the dataclass.

    The default is "io.weir/json", which JSON records from topics and from the CLI also have.
    """

    def mark(cls: C) -> C:
        cls.__typename__ = name  # type: ignore[attr-defined]
        return cls

    return mark


def name_of(of: type) -> str:
    """The type name of messages of a class."""
    if of in (str, bytes):
        return "io.weir/text" if of is str else "io.weir/bytes"
    return str(getattr(of, "__typename__", "io.weir/json"))


def encode(message: Any) -> bytes:
    """An encoded message."""
    if isinstance(message, str):
        return message.encode()
    return message if isinstance(message, bytes) else _json.write(message)


def decode(of: Any, value: bytes) -> Any:
    """A message of a class."""
    if of is str:
        return value.decode()
    return value if of is bytes else _json.load(of, value)


def check_message(of: Any) -> None:
    """Raises TypeError unless a class is a valid message type."""
    if of in (str, bytes):
        return
    if not isinstance(of, type) or not dataclasses.is_dataclass(of):
        raise TypeError(f"{getattr(of, '__name__', of)} is not a valid message; use a dataclass, str or bytes")
    _json.members(of)


def _emit(output: int, row: Any) -> None:
    _host.current.emit(output, row, None, Kind.INSERT)


class Mail:
    """Sends messages and describes the current one. A message is a dataclass, a str or bytes."""

    __slots__ = ("_type", "message")

    def __init__(self, type: str) -> None:
        self._type = type
        self.message: Any = None

    @property
    def own(self) -> Address:
        """The address that received the message."""
        return Address(self._type, self.message.id)

    @property
    def caller(self) -> Address | None:
        """The sender of the message, or None for an external message, such as a topic record."""
        return None if self.message.caller_type is None else Address(self.message.caller_type, self.message.caller_id)

    def send(self, to: Address, message: Any, *, after: timedelta | None = None, token: str = "") -> None:
        """Sends a message, immediately or after a delay. It replaces a pending message with the same token."""
        op, delay = (SEND, 0) if after is None else (SEND_AFTER, after // timedelta(milliseconds=1))
        row = Sent(to.type, to.id, name_of(type(message)), encode(message), op, delay, token or None)
        _emit(0, row)

    def reply(self, message: Any) -> None:
        """Sends to the caller, if there is one."""
        if to := self.caller:
            self.send(to, message)

    def cancel(self, token: str) -> None:
        """Cancels the pending message with the token."""
        _emit(0, Sent("", "", "", None, CANCEL, 0, token))


class _Way:
    __slots__ = ("_at", "_name")

    def __init__(self, at: int, name: str) -> None:
        self._at, self._name = at, name


class Egress[T](_Way):
    """An output that the pipeline file maps to a topic: Annotated[weir.Egress[Alert], "shop/alerts"]."""

    __slots__ = ()

    def send(self, key: str, message: T) -> None:
        """Sends a message. The key selects the partition; with an empty key, any partition is used."""
        _emit(self._at, Given(self._name, name_of(type(message)), key.encode() or None, encode(message)))


class Http(_Way):
    """HTTP requests that the host sends. Handle responses with @f.answer on a function named after the parameter."""

    __slots__ = ()

    def send(
        self,
        url: str,
        method: str = "GET",
        *,
        headers: dict[str, str] | None = None,
        body: bytes = b"",
        payload: bytes = b"",
        timeout: timedelta = timedelta(),
        attempts: int = 0,
    ) -> None:
        """Sends a request. The payload is returned with the response. The timeout is per attempt, 10 seconds by default."""
        texts = json.dumps(headers) if headers else None
        wait = timeout // timedelta(milliseconds=1)
        row = Asked(method, url, texts, body or None, self._name, payload or None, wait, attempts)
        _emit(self._at, row)


class Stateful[**P, R](Function[P, R]):
    """A stateful function. The type of a message selects its handler."""

    def __init__(self, call: Callable[P, R], type: str) -> None:
        super().__init__(call, ())
        self.type = type
        self.mail = Mail(type)
        self.messages: dict[str, tuple[Any, Handler]] = {}  # by type name
        self.answers: dict[str, Handler] = {}  # by the name of the weir.Http
        self.asks: set[str] = set()
        self.kept: list[int] = []

    def at(self, id: str) -> Address:
        """Returns the address of one instance."""
        return Address(self.type, id)

    def message[F: Callable[..., Any]](self, call: F) -> F:
        """Declares the handler of another message type."""
        self.handlers.append(Handler(call))
        return call

    def answer[F: Callable[..., Any]](self, call: F) -> F:
        """Declares the handler of the responses to the weir.Http parameter with the same name."""
        self.answers[call.__name__] = Handler(call)
        return call

    def resolve(self) -> None:
        if self.inputs:
            return
        self.inputs = [Port("messages", _schema.row(Received), ("id",))]
        self.outputs = [Port("messages", _schema.row(Sent))]
        for h in [*self.handlers, *self.answers.values()]:
            try:
                self._listen(h, h in self.answers.values())
            except TypeError as e:
                raise TypeError(f"{h.where}: {e}") from None
        if missing := self.asks - self.answers.keys():
            name = missing.pop()
            raise TypeError(f"{self.handlers[0].where}: {name} has no response handler; add @{self.name}.answer to a function named {name}")
        self.kept = [i for i, s in enumerate(self.states) if s.kind == "value"]
        self.handlers = [Handler(self.receive, arguments=[(ROW, 0, None), *((STATE, i, None) for i in self.kept)])]

    def _listen(self, h: Handler, answers: bool) -> None:
        known = _schema.hints(h.call)
        if missing := [name for name in h.parameters if name not in known]:
            raise TypeError(f"parameter {missing[0]} has no type")
        if not h.parameters or known.get("return", type(None)) is not type(None):
            raise TypeError("the first parameter must be the message, and the handler must return None; use mail.reply(...)")
        if h.is_async and self.workflow is None:
            raise TypeError("a handler can be async only if the function is declared with @weir.workflow")
        of = known[h.parameters[0]]
        if not answers:
            check_message(of)
            if name_of(of) in self.messages:
                raise TypeError(f"messages of type {name_of(of)} have two handlers; distinguish them with @weir.typename(...)")
            self.messages[name_of(of)] = of, h
        h.arguments = [(ROW, 0, None), *(self._argument(name, known[name], False) for name in h.parameters[1:])]

    def _argument(self, name: str, hint: Any, fired: bool) -> tuple[int, int, Any]:
        bare, more = _bare(hint)
        if bare is Mail:
            return GIVEN, 0, self.mail
        if bare is Http:
            self.asks.add(name)
            return GIVEN, 0, Http(self._output("requests", _schema.row(Asked)), name)
        if typing.get_origin(bare) is Egress:
            to = next((text for text in more if isinstance(text, str)), "")
            if not to:
                raise TypeError(f'{name}: specify the egress name: Annotated[weir.Egress[...], "namespace/name"]')
            return GIVEN, 0, Egress(self._output("egress", _schema.row(Given)), to)
        if bare in (EventTimer, ProcessingTimer, Kind) or typing.get_origin(bare) is Output:
            raise TypeError(f"{name}: a stateful function has no timers or outputs; send a delayed message with after=...")
        return super()._argument(name, hint, fired)

    def receive(self, message: Received, *states: Any) -> None:
        """Calls the handler of a message."""
        h, arguments = self._bind(message, states)
        h.call(*arguments)

    def _bind(self, message: Received, states: tuple[Any, ...]) -> tuple[Handler, list[Any]]:
        """Returns the handler of a message, and its arguments."""
        self.mail.message = message
        value = message.value or b""
        of, h = self.messages.get(message.typename, (None, None))
        if h:
            given = decode(of, value)
        elif message.typename == ANSWER and self.answers:
            answer = json.loads(value)
            h = self.answers.get(answer["handler"])
            if not h:
                raise LookupError(
                    f"received an HTTP response for {answer['handler']}, but this version of the function has no such handler"
                )
            body, payload = (a2b_base64(answer.get(name) or "") for name in ("body", "payload"))
            given = Response(answer.get("status", 0), answer.get("headers") or {}, body, payload, answer.get("error", ""))
        else:
            raise LookupError(f"no handler for messages of type {message.typename}; handled types: {', '.join(self.messages)}")
        held = dict(zip(self.kept, states, strict=True))
        return h, [given if kind == ROW else held[i] if kind == STATE else thing for kind, i, thing in h.arguments]


def stateful[**P, R](type: str) -> Callable[[Callable[P, R]], Stateful[P, R]]:
    """Declares a stateful function. Each instance has an address ("namespace/name" and an ID) and its own state."""
    return lambda call: Stateful(call, type)
