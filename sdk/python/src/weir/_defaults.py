"""Supports state whose defaults can differ each time, such as date.today.

Other state is deleted when it equals its defaults. Such state must be stored until weir.clear is called.
"""

from __future__ import annotations

import copy
import dataclasses
from functools import cache
from typing import Any

_MAX_CLEARED = 64  # a handler that fails leaves its entries behind
_CONSTANT = (dataclasses.MISSING, bool, int, float, str, bytes, list, dict)

_cleared: dict[int, tuple[Any, Any]] = {}  # by ID, an instance and a copy of it


@cache
def can_vary(cls: Any) -> bool:
    """Reports whether a field of a dataclass has a factory that returns more than an empty value."""
    for f in dataclasses.fields(cls):
        factory: Any = f.default_factory
        if factory in _CONSTANT:
            continue
        if can_vary(factory) if hasattr(factory, "__dataclass_fields__") else factory() not in ([], {}):
            return True
    return hasattr(cls, "__post_init__")


@cache
def field_names(cls: Any) -> tuple[str, ...]:
    """Returns the names of the fields of a dataclass."""
    return tuple(f.name for f in dataclasses.fields(cls))


def note_cleared(state: Any) -> None:
    """Records that weir.clear has reset an instance."""
    if can_vary(state.__class__):
        if len(_cleared) >= _MAX_CLEARED:
            del _cleared[next(iter(_cleared))]
        _cleared[id(state)] = state, copy.deepcopy(state)


def take_cleared(state: Any) -> bool:
    """Reports whether the current handler has cleared an instance and not modified it since."""
    entry = _cleared.pop(id(state), None)
    return entry is not None and entry[1] == state
