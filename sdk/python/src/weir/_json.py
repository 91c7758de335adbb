"""Values as JSON: configurations, and messages between functions."""

from __future__ import annotations

import dataclasses
import json
from binascii import a2b_base64, b2a_base64
from collections.abc import Callable
from datetime import UTC, date, datetime
from functools import cache
from typing import Any

from . import _instances, _schema


def _decimal(text: str) -> Any:
    from decimal import Decimal

    return Decimal(text)


class _Number(float):
    """A JSON number that keeps its digits, in case its field is a decimal."""

    text: str

    def __new__(cls, text: str) -> _Number:
        number = super().__new__(cls, text)
        number.text = text
        return number


def load(cls: Any, text: bytes) -> Any:
    """Creates an instance of a dataclass from JSON text."""
    return read(cls, json.loads(text, parse_float=_Number) if _has_decimals(cls) else json.loads(text))


@cache
def _has_decimals(cls: type) -> bool:
    return any(_contains_decimal(t) for t in members(cls).values())


def _contains_decimal(t: _schema.Type) -> bool:
    return t.kind == _schema.DECIMAL or any(_contains_decimal(kid) for kid in t.kids)


# Converts a value that has no JSON type to a string.
_TEXTS: dict[int, Callable[[str], Any]] = {
    _schema.TIMESTAMP: datetime.fromisoformat,
    _schema.DATE32: date.fromisoformat,
    _schema.BINARY: a2b_base64,
    _schema.DECIMAL: _decimal,
}


@cache
def members(cls: type) -> dict[str, _schema.Type]:
    """Returns the types of the fields of a dataclass, or raises TypeError if one is not supported."""
    hints, types = _schema.hints(cls), {}
    for field in dataclasses.fields(cls):
        try:
            types[field.name] = _schema.of(hints[field.name])
        except TypeError as e:
            raise TypeError(f"{cls.__name__}.{field.name}: {e}") from None
    return types


def read(cls: Any, given: Any) -> Any:
    """Creates an instance of a dataclass. Unknown members are ignored, and missing ones get their defaults."""
    if not isinstance(given, dict):
        raise TypeError(f"expected {cls.__name__}, got {type(given).__name__}")
    known = members(cls)
    values = {name: value(known[name], v, name) for name, v in given.items() if name in known}
    assigned = {name: values.pop(name) for name in list(values) if not cls.__dataclass_fields__[name].init}
    instance = cls(**values)
    for name, v in assigned.items():
        object.__setattr__(instance, name, v)
    return instance


def restore(cls: Any, stored: Any) -> Any:
    """Creates an instance from state. Unlike read, it calls __init__ only to find the defaults of added fields."""
    known = members(cls)
    instance = object.__new__(cls) if known.keys() <= stored.keys() else read(cls, stored)
    for name in known.keys() & stored.keys():
        object.__setattr__(instance, name, value(known[name], stored[name], name, restore))
    if hook := _after_restore(cls):
        hook(instance)
    return instance


@cache
def _after_restore(cls: Any) -> _instances.Hook | None:
    return _schema.row(cls).after_restore()


def _key(t: _schema.Type, text: str) -> Any:
    """Returns the key of a dict, which is always a string in JSON."""
    if t.kind == _schema.BOOL:
        return value(t, {"true": True, "false": False}.get(text, text))
    return value(t, int(text) if t.kind <= _schema.INT64 else text)


def value(t: _schema.Type, v: Any, where: str = "", create: Callable[[Any, Any], Any] = read) -> Any:
    """A value of a declared type."""
    if t.kind in (_schema.FLOAT32, _schema.FLOAT64) and type(v) in (int, _Number):
        v = float(v)
    elif t.kind == _schema.STRUCT and v is not None:
        return create(t.cls, v)
    elif t.kind == _schema.LIST and isinstance(v, list):
        return [value(t.kids[0], item, where, create) for item in v]
    elif t.kind == _schema.MAP and isinstance(v, dict):
        return {_key(t.kids[0], k): value(t.kids[1], item, where, create) for k, item in v.items()}
    elif t.kind in _TEXTS and isinstance(v, str):
        v = _TEXTS[t.kind](v)
    elif t.kind == _schema.DECIMAL and type(v) in (int, _Number):
        v = _decimal(v.text if isinstance(v, _Number) else str(v))
    elif t.kind == _schema.DECIMAL and v is not None:
        raise TypeError(f'{where or "value"}: expected a decimal number in a string, such as "0.1", got {type(v).__name__}')
    elif isinstance(v, bool) and t.kind != _schema.BOOL:
        raise TypeError(f"{where or 'value'}: expected {t.text}, got bool")
    _schema.check(t, v, where)
    return v


def write(v: Any) -> bytes:
    """The value as JSON."""
    return json.dumps(v, default=_plain, ensure_ascii=False, separators=(",", ":")).encode()


def _plain(v: Any) -> Any:
    if dataclasses.is_dataclass(v):
        return {f.name: getattr(v, f.name) for f in dataclasses.fields(v)}
    if isinstance(v, datetime):
        return v.astimezone(UTC).isoformat().replace("+00:00", "Z")
    if isinstance(v, date):
        return v.isoformat()
    if isinstance(v, bytes):
        return b2a_base64(v, newline=False).decode()
    if type(v).__name__ == "Decimal":
        return str(v)
    raise TypeError(f"{type(v).__name__} is not JSON serializable")
