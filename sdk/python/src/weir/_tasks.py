"""The scheduler of a workflow's handler.

The handler and its branches run until all of them are waiting. The scheduler then receives one completion from the host,
so branches interleave in the same way in every replay. See "Completions" in abi/README.md.
"""

from __future__ import annotations

import contextlib
import types
from collections import deque
from collections.abc import Awaitable, Callable, Generator
from contextvars import copy_context
from typing import Any

from . import _host
from ._coroutines import NeverAwaited, check_awaited
from ._outcome import Canceled, split_response

NEXT = b'{"step":"next"}\n'
UNSUPPORTED = "a handler can await only endpoints, workflow steps, tasks, weir.gather() and weir.race(); asyncio is not supported"


class LostRace(BaseException):
    """Raised in a coroutine that has lost a race, so that its finally blocks run."""


class Task[T]:
    """A step or a branch of a workflow. It can be awaited and raced any number of times."""

    __slots__ = ("_error", "_lost", "_order", "_scheduler", "_started", "_value", "_waiters")
    _value: T

    def __init__(self) -> None:
        self._scheduler = running()
        self._order = 0  # of its completion, from 1
        self._error: BaseException | None = None
        self._waiters: dict[Task[Any], None] = {}
        self._started = False  # by weir.start, so it keeps running when it loses
        self._lost = False

    def __await__(self) -> Generator[Any, None, T]:
        self._activate()
        if not self._order:
            yield self
        return self._result()

    @types.coroutine
    def _wait(self) -> Generator[Any]:
        """Waits for a running task, and ignores its outcome."""
        yield self

    def _result(self) -> T:
        if self._error is None:
            return self._value
        self._scheduler.failed.pop(self, None)
        self._scheduler.canceled |= isinstance(self._error, Canceled)
        raise self._error

    def _activate(self) -> None:
        """Makes sure that the task is running or has completed."""
        if self._scheduler.ended:  # stops a finally block that would mistake the suspension for the end of the handler
            raise GeneratorExit if self._scheduler is current else RuntimeError("a task is valid only in the handler that created it")

    def _notify(self, completed: Task[Any]) -> None:
        """Reacts to a task that this one waits for. A plain Task completes with the first."""
        if not self._order:
            self._finish(None)

    def _finish(self, value: Any, error: BaseException | None = None) -> None:
        scheduler = self._scheduler
        self._order = scheduler.finished = scheduler.finished + 1
        self._value, self._error = value, error
        scheduler.required.pop(self, None)
        if error is not None and not self._lost:
            scheduler.failed[self] = error
        for waiter in self._waiters:
            scheduler.ready.append((waiter, self))
        self._waiters.clear()

    def _lose(self) -> None:
        """Records that the handler may never await the task again."""
        self._lost = True
        self._scheduler.required.pop(self, None)
        self._scheduler.failed.pop(self, None)

    def _unawaited_error(self, error: BaseException) -> BaseException:
        return error


class Branch[T](Task[T]):
    """A coroutine, which runs immediately until it must wait. Like an asyncio task, it has its own context variables."""

    __slots__ = ("_awaited", "_context", "_coroutine")

    def __init__(self, awaitable: Awaitable[T]) -> None:
        super().__init__()
        self._coroutine, self._context = awaitable.__await__(), copy_context()
        self._awaited: Task[Any] | None = None
        self._scheduler.branches[self] = None
        self._resume(self._coroutine.send, None)

    def _resume(self, method: Callable[[Any], Any], argument: BaseException | None) -> None:
        self._awaited = None
        try:
            awaited = self._context.run(method, argument)
            if not isinstance(awaited, Task):
                self._close()
                raise TypeError(UNSUPPORTED)
        except StopIteration as done:
            self._finish(done.value)
        except (Exception, LostRace) as e:
            self._finish(None, e)
        else:
            self._awaited, awaited._waiters[self] = awaited, None
            return
        del self._scheduler.branches[self]
        self._scheduler.unwinding.pop(self, None)

    def _notify(self, completed: Task[Any]) -> None:
        if completed is self._awaited:
            self._resume(self._coroutine.send, None)

    def _lose(self) -> None:
        super()._lose()
        if not self._started:
            self._cancel()

    def _cancel(self) -> None:
        if self._awaited is None or self in self._scheduler.unwinding:
            return
        self._scheduler.unwinding[self] = None
        self._awaited._waiters.pop(self, None)
        self._awaited._lose()
        self._resume(self._coroutine.throw, LostRace())

    def _close(self) -> None:
        self._awaited = None
        with contextlib.suppress(Exception):  # the host discards this run
            self._context.run(self._coroutine.close)


class Scheduler:
    """One call of a handler. Its dicts serve as ordered sets."""

    def __init__(self) -> None:
        self.pending: dict[int, Callable[[dict[str, Any], bytes], None]] = {}  # receives a completion, by step index
        self.steps = 0
        self.finished = 0
        self.ready: deque[tuple[Task[Any], Task[Any]]] = deque()  # a waiter, and the task that has completed
        self.branches: dict[Branch[Any], None] = {}
        self.unwinding: dict[Branch[Any], None] = {}  # branches that have received LostRace
        self.required: dict[Task[Any], None] = {}  # tasks that must complete before the handler ends
        self.unstarted: dict[Task[Any], str] = {}  # steps that would silently do nothing, with their names
        self.failed: dict[Task[Any], BaseException] = {}  # errors that the handler has not received
        self.canceled = False  # the handler has received the workflow's cancellation
        self.interrupted = False  # a step has been canceled
        self.ended = False

    def drive(self, main: Task[Any]) -> bool:
        """Runs all tasks until the handler can end. Returns False if it is suspended."""
        while True:
            while self.ready:
                waiter, completed = self.ready.popleft()
                waiter._notify(completed)
            if main._order and not self.unwinding:
                if main._error is not None and not isinstance(main._error, Canceled):
                    return True  # a started task must not delay a failure
                if not self.required:
                    if not self.branches:
                        return True
                    for loser in [branch for branch in self.branches if branch._started]:
                        loser._cancel()
                    continue
            encoded = _host.current.request(NEXT)
            if encoded is None:
                return False
            head, body = split_response(encoded)
            _host.resumed = head["time"]
            if head["code"] == "canceled" and not self.interrupted:
                self.interrupted = True
                self.required.update(dict.fromkeys(self.branches))  # even losers must be able to compensate
            self.pending.pop(head["index"])(head, body)

    def check_errors(self) -> None:
        """Raises the first error that the handler has not received."""
        for task, error in self.failed.items():
            if not (self.canceled and isinstance(error, Canceled)):
                raise task._unawaited_error(error)

    def close(self) -> None:
        self.ended = True
        while self.branches:
            self.branches.popitem()[0]._close()
        for tasks in (self.pending, self.required, self.unwinding, self.unstarted, self.failed):
            tasks.clear()  # frees results without waiting for the cycle collector


current: Scheduler | None = None


def running() -> Scheduler:
    if current is None:
        raise TypeError("steps, weir.start() and weir.race() are available only in the handlers of a @weir.workflow")
    return current


def run_handler(handler: Awaitable[Any]) -> None:
    """Runs a handler until it ends or is suspended."""
    global current
    scheduler = current = Scheduler()
    with NeverAwaited() as coroutines:
        try:
            main = Branch(handler)
            if not scheduler.drive(main):
                return
            if isinstance(returned := main._result(), types.CoroutineType):
                coroutines.append(returned.__qualname__)
                returned.close()
            check_awaited([*scheduler.unstarted.values(), *coroutines])
            scheduler.check_errors()
        finally:
            scheduler.close()
            current = _host.resumed = None
