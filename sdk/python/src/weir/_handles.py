"""The types of handler parameters other than the row and the state. In the sandbox, base/shortcuts.h replaces some methods."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from enum import IntEnum
from typing import TYPE_CHECKING, Any, overload

from . import _host

if TYPE_CHECKING:
    from random import Random


class Kind(IntEnum):
    """The kind of a changelog row. A handler with a parameter of this type also receives retractions."""

    INSERT = 0
    UPDATE_BEFORE = 1  # retracts the row that the next row replaces
    UPDATE_AFTER = 2
    DELETE = 3


class Context:
    """The context of the current row or timer. All times are in UTC."""

    __slots__ = ()

    @property
    def time(self) -> datetime | None:
        """The event time of the row or the time of the timer, or None if it is unknown."""
        return _host.current.fact(_host.TIME)  # type: ignore[no-any-return]

    @property
    def watermark(self) -> datetime | None:
        """The current watermark. It is None before the first watermark and at the end of the input."""
        return _host.current.fact(_host.WATERMARK)  # type: ignore[no-any-return]

    @property
    def now(self) -> datetime:
        """The processing time, which is constant during a call. In a workflow, it advances with each completed step."""
        return _host.now()

    @property
    def key(self) -> Any:
        """The key: the value of its column, or a tuple for several columns."""
        return _host.current.fact(_host.KEY)

    @property
    def attempt(self) -> int:
        """The pipeline's attempt number."""
        return _host.current.fact(_host.ATTEMPT)  # type: ignore[no-any-return]

    def random(self) -> Random:
        """A random generator that returns the same numbers when a call is retried."""
        from random import Random

        return Random(_host.current.fact(_host.SEED))


class _Numbered:
    __slots__ = ("_at",)

    def __init__(self, at: int) -> None:
        self._at = at


class _Timer(_Numbered):
    __slots__ = ()

    def set(self, at: datetime) -> None:
        """Sets the timer. Setting it twice for the same time fires it once."""
        _host.current.timer(self._at, at, True)

    def delete(self, at: datetime) -> None:
        """Deletes the timer that was set for that time."""
        _host.current.timer(self._at, at, False)


class EventTimer(_Timer):
    """Fires when the watermark passes its time."""

    __slots__ = ()


class ProcessingTimer(_Timer):
    """Fires when the processing time passes its time."""

    __slots__ = ()


class Output[T](_Numbered):
    """A side output."""

    __slots__ = ()

    def emit(self, row: T, at: datetime | None = None, kind: Kind = Kind.INSERT) -> None:
        """Emits a row, optionally with its own event time."""
        _host.current.emit(self._at, row, at, kind)


class Map[K, V](_Numbered):
    """A map of any size that stays in the host. Each access reads one entry, and iteration is in key order.

    If the handler of a broadcast input takes the map, it is broadcast state, which all other handlers can read.
    """

    __slots__ = ()

    @overload
    def get(self, key: K, default: None = None) -> V | None: ...
    @overload
    def get(self, key: K, default: V) -> V: ...
    def get(self, key: K, default: V | None = None) -> V | None:
        """Returns a copy of the entry's value. If you modify it, store it again."""
        value = _host.current.map_get(self._at, key)
        return default if value is None else value

    def __getitem__(self, key: K) -> V:
        value = _host.current.map_get(self._at, key)
        if value is None:
            raise KeyError(key)
        return value  # type: ignore[no-any-return]

    def __setitem__(self, key: K, value: V) -> None:
        if value is None:
            raise TypeError("a map value cannot be None; use del to remove an entry")
        _host.current.map_put(self._at, key, value)

    def __delitem__(self, key: K) -> None:
        _host.current.map_put(self._at, key, None)

    def __contains__(self, key: K) -> bool:
        return _host.current.map_get(self._at, key) is not None

    def items(self) -> Iterator[tuple[K, V]]:
        """All entries, read page by page."""
        return _host.current.scan(self._at)

    def __iter__(self) -> Iterator[K]:
        return (key for key, _ in self.items())

    def clear(self) -> None:
        """Removes all entries."""
        _host.current.clear(self._at)


class List[T](_Numbered):
    """A list of any size that stays in the host."""

    __slots__ = ()

    def append(self, value: T) -> None:
        """Adds a value at the end."""
        _host.current.append(self._at, value)

    def __iter__(self) -> Iterator[T]:
        return _host.current.scan(self._at)

    def clear(self) -> None:
        """Removes all values."""
        _host.current.clear(self._at)
