"""The operator's `config`, as a class that is marked with @weir.config."""

from __future__ import annotations

import dataclasses
import json
from typing import Any

from . import _json


def fill(made: Any, text: str) -> None:
    """Sets the fields of an instance from a JSON object and the defaults of its class."""
    given: dict[str, Any] = json.loads(text or "{}")
    cls = type(made)
    known = [f.name for f in dataclasses.fields(cls)]
    for name in given:
        if name not in known:
            raise ValueError(f"unknown config field {name!r}; {cls.__name__} has {', '.join(known)}")
    try:
        whole = _json.read(cls, given)
    except TypeError as e:
        raise ValueError(f"config: {e}") from None
    for name in known:
        setattr(made, name, getattr(whole, name))
