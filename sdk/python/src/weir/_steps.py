"""The steps of a workflow, as tasks that the host completes."""

from __future__ import annotations

from collections.abc import Coroutine
from datetime import timedelta
from typing import Any

from . import _host
from ._outcome import raise_step_error
from ._tasks import Task

MILLISECOND = timedelta(milliseconds=1)


def milliseconds(duration: timedelta | None) -> int | None:
    if duration is not None and not isinstance(duration, timedelta):
        raise TypeError(f"a duration must be a timedelta, got {type(duration).__name__}")
    return None if duration is None else duration // MILLISECOND


class Step[T](Task[T]):
    """A request to an endpoint, a call, a sleep or a signal wait."""

    __slots__ = ("_index",)

    def __init__(self) -> None:
        super().__init__()
        self._index: int | None = None  # None before the step starts, and while it is withdrawn

    def _issue(self, head: str, body: bytes = b"") -> None:
        scheduler = self._scheduler
        _host.current.request(head.encode() + b"\n" + body)
        self._index = scheduler.steps
        scheduler.pending[self._index] = self._complete
        scheduler.steps += 1

    def _complete(self, head: dict[str, Any], body: bytes) -> None:
        try:
            self._receive(head, body)
        except Exception as e:
            self._finish(None, e)

    def _receive(self, head: dict[str, Any], body: bytes) -> None:
        """Finishes the task with the value of a completion, or raises its error."""
        raise_step_error(head)
        self._finish(None)


class LazyStep[T](Step[T], Coroutine[Any, Any, T]):
    """A step that starts when it is first awaited, and that can be used wherever a coroutine is expected."""

    __slots__ = ()

    def __init__(self, name: str) -> None:
        super().__init__()
        self._scheduler.unstarted[self] = name

    def _start(self) -> None:
        raise NotImplementedError

    def _activate(self) -> None:
        super()._activate()
        if self._index is None and not self._order:
            self._scheduler.unstarted.pop(self, None)
            try:
                self._start()
            except Exception as e:
                self._finish(None, e)

    def _issue_timed(self, fields: str, ms: int | None, body: bytes = b"") -> None:
        self._issue(f"{{{fields}}}" if ms is None else f'{{{fields},"ms":{ms}}}', body)

    def send(self, value: Any, /) -> Any:
        return next(self.__await__())

    def throw(self, *error: Any) -> Any:
        return self.__await__().throw(*error)

    def close(self) -> None:
        self._scheduler.unstarted.pop(self, None)


class Wait[T](LazyStep[T]):
    """A sleep or a signal wait. After a withdrawal, it restarts with the rest of its duration."""

    __slots__ = ("_fields", "_ms", "_since")
    _consumes_signal = False

    def __init__(self, name: str, fields: str, duration: timedelta | None) -> None:
        self._fields, self._ms = fields, milliseconds(duration)
        self._since: int | None = None
        super().__init__(name)

    def _start(self) -> None:
        if self._ms is None:
            self._issue_timed(self._fields, None)
            return
        now = _host.micros()
        self._since = now if self._since is None else self._since
        self._issue_timed(self._fields, max(self._ms - (now - self._since) // 1000, 0))

    def _lose(self) -> None:
        super()._lose()
        if self._order or self._index is None or self._waiters or (self._started and not self._consumes_signal):
            return
        _host.current.request(b'{"step":"withdraw","index":%d}\n' % self._index)
        del self._scheduler.pending[self._index]
        self._index = None
