"""Converts values as storing them in state does, so that a test sees what the sandbox sees."""

from __future__ import annotations

from array import array
from collections.abc import Callable
from datetime import UTC, date, datetime
from typing import Any

from . import _schema

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_SCALARS: dict[int, Callable[[Any], Any]] = {
    _schema.BOOL: bool,
    _schema.FLOAT32: lambda v: array("f", [v])[0],
    _schema.FLOAT64: float,
    _schema.UTF8: str.__str__,
    _schema.BINARY: bytes,
    _schema.DATE32: lambda v: date(v.year, v.month, v.day),
    _schema.TIMESTAMP: lambda v: _EPOCH + (v - _EPOCH),
}


def restored(t: _schema.Type, value: Any) -> Any:
    """Returns a copy of a valid value, as it is read back from state."""
    if value is None:
        return None
    if t.kind == _schema.DECIMAL:
        return _schema.decimal_in(_schema.decimal_out(value, t.precision, t.scale), t.scale)
    if t.kind == _schema.LIST:
        return [restored(t.kids[0], item) for item in value]
    if t.kind == _schema.MAP:
        return {restored(t.kids[0], key): restored(t.kids[1], item) for key, item in value.items()}
    if t.cls is None:
        return _SCALARS.get(t.kind, int)(value)
    instance: Any = object.__new__(t.cls)
    for name, kid in zip(t.names, t.kids, strict=True):
        object.__setattr__(instance, name, restored(kid, getattr(value, name)))
    if hook := t.after_restore():
        hook(instance)
    return instance
