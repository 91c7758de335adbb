"""Workflows: stateful functions whose handlers await calls, signals, sleeps and endpoints."""

from __future__ import annotations

import typing
from collections.abc import Callable, Coroutine
from datetime import datetime, timedelta
from json.encoder import encode_basestring_ascii as _quote
from typing import Any

from . import _host
from ._function import GIVEN, _bare
from ._outcome import raise_step_error, split_response
from ._stateful import Address, Mail, Received, Stateful, check_message, decode, encode, name_of
from ._steps import LazyStep, Wait, milliseconds
from ._tasks import run_handler


class _Call[T](LazyStep[T]):
    __slots__ = ("_message", "_ms", "_reply", "_to")

    def __init__(self, to: Address, message: Any, reply: type[T], timeout: timedelta | None) -> None:
        self._to, self._message, self._reply, self._ms = to, message, reply, milliseconds(timeout)
        super().__init__("Workflow.call")

    def _start(self) -> None:
        to, message, self._message = self._to, self._message, None
        fields = f'"step":"call","type":{_quote(to.type)},"id":{_quote(to.id)},"typename":{_quote(name_of(type(message)))}'
        self._issue_timed(fields, self._ms, encode(message))

    def _receive(self, head: dict[str, Any], body: bytes) -> None:
        raise_step_error(head)
        if head["typename"] != name_of(self._reply):
            raise TypeError(f"received a reply of type {head['typename']}, expected {name_of(self._reply)}")
        self._finish(decode(self._reply, body))


class _SignalWait[T](Wait[T]):
    __slots__ = ("_of",)
    _consumes_signal = True

    def __init__(self, of: type[T], timeout: timedelta | None) -> None:
        super().__init__("Signal.wait", f'"step":"signal","typename":{_quote(name_of(of))}', timeout)
        self._of = of

    def _receive(self, head: dict[str, Any], body: bytes) -> None:
        raise_step_error(head)
        try:
            self._finish(decode(self._of, body))
        except Exception as e:
            reason = _quote(f"{type(e).__name__}: {e}")
            self._issue_timed(f'{self._fields},"invalid":{reason},"index":{self._index}', self._ms)


def _pass_message(request: str, message: Any) -> None:
    _host.current.request(f'{{"step":"{request}","typename":{_quote(name_of(type(message)))}}}\n'.encode() + encode(message))


class Workflow(Mail):
    """A Mail that can also await calls and sleeps."""

    __slots__ = ()

    def call[T](self, to: Address, message: Any, reply: type[T], *, timeout: timedelta | None = None) -> Coroutine[Any, Any, T]:
        """Sends a message to any stateful function and returns its first reply. Use weir.gather for concurrent calls."""
        return _Call(to, message, reply, timeout)

    def sleep(self, duration: timedelta) -> Coroutine[Any, Any, None]:
        """Waits for a duration."""
        return Wait("Workflow.sleep", '"step":"sleep"', duration)

    def sleep_until(self, time: datetime) -> Coroutine[Any, Any, None]:
        """Waits until a time, which can be in the past."""
        if not isinstance(time, datetime) or time.tzinfo is None:
            raise TypeError(f"the time must be a datetime with a time zone, got {time!r}")
        return Wait("Workflow.sleep_until", f'"step":"sleep","until":{(time - _host.EPOCH) // _host.MICROSECOND}', None)

    def continue_as_new(self, message: Any) -> None:
        """Sets the message that the address handles next, with the same caller and an empty journal. Return after this call."""
        _pass_message("continue", message)

    def publish(self, value: Any) -> None:
        """Replaces the handler's progress, which is a message of up to 64 KiB."""
        _pass_message("publish", value)

    def progress[T](self, of: type[T]) -> T | None:
        """In a read-only handler, returns the value that the suspended handler has published last, or None."""
        head, value = split_response(_host.current.request(b'{"step":"progress"}\n') or b"{}")
        if not head.get("typename"):
            return None
        if head["typename"] != name_of(of):
            raise TypeError(f"the progress has type {head['typename']}, expected {name_of(of)}")
        return typing.cast(T, decode(of, value))


class Signal[T]:
    """Messages of a type that has no handler. They are buffered until a handler awaits them."""

    __slots__ = ("_of",)

    def __init__(self, of: type[T]) -> None:
        self._of = of

    def wait(self, timeout: timedelta | None = None) -> Coroutine[Any, Any, T]:
        """Returns the address's next signal of this type. A signal that cannot be decoded becomes a dead letter."""
        return _SignalWait(self._of, timeout)


class WorkflowFunction[**P, R](Stateful[P, R]):
    """A stateful function whose handlers can be async."""

    workflow: dict[str, list[str]]

    def __init__(self, call: Callable[P, R], type: str) -> None:
        super().__init__(call, type)
        self.mail = Workflow(type)
        self.workflow = {"signals": [], "read_only": []}
        self._read_only: list[Callable[..., Any]] = []

    def read_only[F: Callable[..., Any]](self, call: F) -> F:
        """Declares a handler that also runs while another is suspended. It cannot await, and its state changes are discarded."""
        self._read_only.append(call)
        return self.message(call)

    def resolve(self) -> None:
        super().resolve()
        self.workflow["read_only"] = [name for name, (_, h) in self.messages.items() if h.call in self._read_only]
        for name, (_, h) in self.messages.items():
            if name in self.workflow["signals"]:
                raise TypeError(f"{h.where}: a signal also has the type name {name}; distinguish them with @weir.typename(...)")
            if h.is_async and h.call in self._read_only:
                raise TypeError(f"{h.where}: a read-only handler cannot be async")

    def _argument(self, name: str, hint: Any, fired: bool) -> tuple[int, int, Any]:
        bare, _ = _bare(hint)
        if bare is Workflow:
            return GIVEN, 0, self.mail
        if typing.get_origin(bare) is Signal:
            of = typing.get_args(bare)[0]
            check_message(of)
            if name_of(of) not in self.workflow["signals"]:
                self.workflow["signals"].append(name_of(of))
            return GIVEN, 0, Signal(of)
        return super()._argument(name, hint, fired)

    def receive(self, message: Received, *states: Any) -> None:
        h, arguments = self._bind(message, states)

        async def call_synchronous() -> Any:
            return h.call(*arguments)

        run_handler(h.call(*arguments) if h.is_async else call_synchronous())


def workflow[**P, R](type: str) -> Callable[[Callable[P, R]], WorkflowFunction[P, R]]:
    """Declares a stateful function whose handlers can await calls, signals, sleeps and endpoints, even for days.

    Weir can run a handler again from its start after any await, so the handler must be deterministic. Each message is
    sent once, when the handler is next suspended or returns. State changes apply when it returns.
    """
    return lambda call: WorkflowFunction(call, type)
