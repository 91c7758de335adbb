"""Completes the dataclass instances that base/value.h decodes without calling __init__."""

from __future__ import annotations

import copy
import dataclasses
from collections.abc import Callable, Container
from typing import Any

Hook = Callable[[Any], None]


def after_input(cls: Any) -> Hook | None:
    """Returns a hook that calls __post_init__ with the defaults of any InitVar, or None if the class has no such method."""
    if not hasattr(cls, "__post_init__"):
        return None
    variables = [f for f in cls.__dataclass_fields__.values() if f._field_type.name == "_FIELD_INITVAR"]
    defaults = [f.default for f in variables if f.default is not dataclasses.MISSING]
    return lambda instance: instance.__post_init__(*defaults)


def after_restore(cls: Any, collections: Container[str]) -> Hook | None:
    """Returns a hook that converts the named fields to the classes of their defaults, such as Counter, or None if there are none."""
    factories: dict[str, Any] = {
        f.name: f.default_factory
        for f in dataclasses.fields(cls)
        if f.name in collections and f.default_factory not in (dataclasses.MISSING, list, dict)
    }

    def convert(instance: Any) -> None:
        for name, factory in factories.items():
            object.__setattr__(instance, name, _like(factory, getattr(instance, name)))

    return convert if factories else None


def _like(factory: Any, value: Any) -> Any:
    """Returns the contents of a list or dict in the subclass that a factory returns."""
    if factory is None or type(value) not in (list, dict):
        return value
    template = factory()
    if type(template) is type(value) or not isinstance(template, type(value)):
        return value
    result = copy.copy(template)
    result.clear()
    if isinstance(value, list):
        result.extend(value)
    else:
        for key, item in value.items():
            result[key] = _like(getattr(template, "default_factory", None), item)
    return result
