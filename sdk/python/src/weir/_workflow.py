"""Workflows: stateful functions whose handlers await calls, signals, sleeps and endpoints."""

from __future__ import annotations

import functools
import json
import typing
from collections.abc import Callable, Coroutine
from datetime import timedelta
from typing import Any, Generic, ParamSpec, TypeVar

from . import _endpoint, _host
from ._function import GIVEN, F, _bare
from ._stateful import Address, Mail, Received, Stateful, check_message, decode, encode, name_of

P = ParamSpec("P")
R = TypeVar("R")
T = TypeVar("T")


async def _step(head: dict[str, Any], duration: timedelta | None, body: bytes = b"") -> tuple[str, bytes]:
    """Awaits a step, and returns the type name and the value of its result."""
    if duration is not None:
        if not isinstance(duration, timedelta):
            raise TypeError(f"a duration must be a timedelta, got {type(duration).__name__}")
        head["ms"] = duration // timedelta(milliseconds=1)
    outcome, value = await _endpoint.step(json.dumps(head), body)
    return outcome["typename"], value


def _must_be_awaited(method: Callable[P, Coroutine[Any, Any, T]]) -> Callable[P, Coroutine[Any, Any, T]]:
    """Tracks a step until it is started, because a step that is never awaited would silently do nothing."""

    @functools.wraps(method)
    def create(*args: P.args, **kwargs: P.kwargs) -> Coroutine[Any, Any, T]:
        async def start() -> T:
            _endpoint.unawaited.remove(step)
            return await method(*args, **kwargs)

        step: Any = start()
        step.__qualname__ = method.__qualname__
        _endpoint.unawaited.append(step)
        return typing.cast("Coroutine[Any, Any, T]", step)

    return create


class Workflow(Mail):
    """A Mail that can also await calls and sleeps."""

    __slots__ = ()

    @_must_be_awaited
    async def call(self, to: Address, message: Any, reply: type[T], *, timeout: timedelta | None = None) -> T:
        """Sends a message to any stateful function and returns its first reply. Use weir.gather for concurrent calls."""
        head = {"step": "call", "type": to.type, "id": to.id, "typename": name_of(type(message))}
        typename, value = await _step(head, timeout, encode(message))
        if typename != name_of(reply):
            raise TypeError(f"received a reply of type {typename}, expected {name_of(reply)}")
        return typing.cast(T, decode(reply, value))

    @_must_be_awaited
    async def sleep(self, duration: timedelta) -> None:
        """Waits for a duration."""
        await _step({"step": "sleep"}, duration)


class Signal(Generic[T]):
    """Messages of a type that has no handler. They are buffered until a handler awaits them."""

    __slots__ = ("_of",)

    def __init__(self, of: type[T]) -> None:
        self._of = of

    @_must_be_awaited
    async def wait(self, timeout: timedelta | None = None) -> T:
        """Returns the address's next signal of this type. A signal that cannot be decoded becomes a dead letter."""
        head = {"step": "signal", "typename": name_of(self._of)}
        while True:
            _, value = await _step(head, timeout)
            try:
                return typing.cast(T, decode(self._of, value))
            except Exception as e:
                head["invalid"] = f"{type(e).__name__}: {e}"


class WorkflowFunction(Stateful[P, R]):
    """A stateful function whose handlers can be async."""

    workflow: dict[str, list[str]]

    def __init__(self, call: Callable[P, R], type: str) -> None:
        super().__init__(call, type)
        self.mail = Workflow(type)
        self.workflow = {"signals": [], "read_only": []}
        self._read_only: list[Callable[..., Any]] = []

    def read_only(self, call: F) -> F:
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
        try:
            super().receive(message, *states)
            if _endpoint.unawaited:
                raise TypeError(f"{_endpoint.unawaited[0].__qualname__}() was never awaited; await it or pass it to weir.gather()")
        finally:
            _endpoint.discard_unawaited()
            _host.resumed = None


def workflow(type: str) -> Callable[[Callable[P, R]], WorkflowFunction[P, R]]:
    """Declares a stateful function whose handlers can await calls, signals, sleeps and endpoints, even for days.

    Weir runs a handler again from its start after each await, so the handler must be deterministic. Each message is
    sent once, when the handler is next suspended or returns. State changes apply when it returns.
    """
    return lambda call: WorkflowFunction(call, type)
