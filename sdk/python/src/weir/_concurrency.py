"""weir.start, weir.race and weir.gather."""

from __future__ import annotations

from collections.abc import Awaitable, Sequence
from typing import Any

from . import _endpoint, _tasks
from ._outcome import Canceled
from ._tasks import Branch, LostRace, Task


def _run[T](awaitables: Sequence[Awaitable[T]]) -> list[Task[T]]:
    """Starts all awaitables in order, or none."""
    for awaitable in awaitables:
        if not hasattr(awaitable, "__await__"):
            raise TypeError(f"expected a step, a task or a coroutine, got {type(awaitable).__name__}")
    tasks = []
    for awaitable in awaitables:
        tasks.append(awaitable if isinstance(awaitable, Task) else Branch(awaitable))
        tasks[-1]._activate()
    return tasks


def start[T](awaitable: Awaitable[T]) -> Task[T]:
    """Starts a workflow's step or coroutine without waiting. Unless it loses a race, it completes before the handler ends."""
    [task] = _run([awaitable])
    task._started = True
    if not task._order:
        task._scheduler.required[task] = None
    return task


async def race(*awaitables: Awaitable[Any]) -> tuple[int, Any]:
    """Returns the index and the result of the first step, task or coroutine to complete, or raises its error.

    A coroutine that loses is canceled with LostRace, unless weir.start has started it. A signal wait that loses is
    withdrawn, and restarts with the rest of its timeout if it is awaited again. If the workflow is canceled, the race
    waits for all of its arguments, so that they can compensate.
    """
    if not awaitables:
        raise ValueError("weir.race() requires at least one argument")
    first: Task[None] = Task()
    tasks = _run(awaitables)
    try:
        if not any(task._order for task in tasks):
            for task in tasks:
                task._activate()  # another contender can have withdrawn it
                task._waiters[first] = None
            interrupted = first._scheduler.interrupted
            await first
            for task in tasks:
                if first._scheduler.interrupted != interrupted and not task._order:
                    await task._wait()
    except LostRace:
        await _unwind(tasks, first)
        raise
    _, winner = min((task._order, i) for i, task in enumerate(tasks) if task._order)
    _leave(tasks, first)
    return winner, tasks[winner]._result()


def _leave(tasks: list[Task[Any]], waiter: Task[Any] | None) -> None:
    for task in tasks:
        if waiter:
            task._waiters.pop(waiter, None)
        task._lose()


async def _unwind(tasks: list[Task[Any]], waiter: Task[Any] | None) -> None:
    """Cancels the branches of a loser, and waits for them so that inner finally blocks run before outer ones."""
    _leave(tasks, waiter)
    for task in tasks:
        if task in task._scheduler.unwinding:
            await task._wait()


async def gather(*awaitables: Awaitable[Any], return_exceptions: bool = False) -> list[Any]:
    """Awaits requests, steps or coroutines concurrently and returns their results in order.

    Unlike asyncio.gather, it waits for all of them before it raises the first error. A cancellation takes precedence.
    """
    if _tasks.current is None:
        return await _endpoint.gather_in_rounds(awaitables, return_exceptions)
    tasks, results = _run(awaitables), []
    try:
        for task in tasks:
            try:
                results.append(await task)
            except Exception as e:
                results.append(e)
    except LostRace:
        await _unwind(tasks, None)
        raise
    if not return_exceptions and (failed := [task for task in tasks if task._error is not None]):
        min(failed, key=lambda task: (not isinstance(task._error, Canceled), task._order))._result()
    return results
