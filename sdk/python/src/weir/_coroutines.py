"""Detects coroutines that a handler creates and never awaits."""

from __future__ import annotations

import gc
import warnings
from typing import Any

# CPython calls this function of the warnings module when it frees such a coroutine. Warning filters do not affect it.
_HOOK = "_warn_unawaited_coroutine"


class NeverAwaited:
    """A context manager that lists the names of the coroutines that are freed before they have started."""

    def __enter__(self) -> list[str]:
        self._names: list[str] = []
        self._collecting = False
        self._previous = getattr(warnings, _HOOK)
        setattr(warnings, _HOOK, self._record)
        gc.callbacks.append(self._track_collection)
        return self._names

    def __exit__(self, *_: object) -> None:
        gc.callbacks.remove(self._track_collection)
        setattr(warnings, _HOOK, self._previous)

    def _track_collection(self, phase: str, _: object) -> None:
        self._collecting = phase == "start"

    def _record(self, coroutine: Any) -> None:
        if not self._collecting:  # a reference cycle can be left over from the suspended run of another row
            self._names.append(coroutine.__qualname__)


def check_awaited(names: list[str]) -> None:
    """Fails a completed handler that has lost work because an await is missing."""
    if names:
        raise TypeError(f"{names[0]}() was never awaited; await it or pass it to weir.gather()")
