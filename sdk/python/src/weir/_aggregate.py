"""Aggregate functions for SQL, with an accumulator per group. Each row of a call is a group; see section 9 of abi/README.md."""

from __future__ import annotations

import dataclasses
import json
import re
from typing import Any, dataclass_transform

from . import _json, _schema
from ._function import ONE, ROW, Function, Handler, Port, state


class Aggregate(Function[..., Any]):
    """Runs a class as an aggregate function."""

    def __init__(self, cls: Any, doc: str) -> None:
        super().__init__(cls.add, ())
        self.cls = cls
        self.name = re.sub("(?<=[a-z0-9])(?=[A-Z])", "_", cls.__name__).lower()
        self.doc = doc.strip().partition("\n")[0]
        self.aggregate = {"removes": hasattr(cls, "remove"), "merges": hasattr(cls, "merge")}
        self.arguments: tuple[str, ...] = ()

    def resolve(self) -> None:
        if self.inputs:
            return
        add = self.handlers[0]
        try:
            self._resolve(add)
        except TypeError as e:
            raise TypeError(f"{add.where}: {e}") from None
        self.handlers = [Handler(self.group, gives=ONE, arguments=[(ROW, 0, None)])]

    def _resolve(self, add: Handler) -> None:
        known, gives = _schema.hints(add.call), _schema.hints(self.cls.result).get("return")
        self.arguments = add.parameters[1:]
        if not self.arguments or any(name not in known for name in self.arguments) or gives is None:
            raise TypeError("annotate the arguments of add() and the return type of result()")
        takes: Any = known[self.arguments[0]]
        if len(self.arguments) > 1:
            takes = dataclasses.make_dataclass("Arguments", [(name, known[name]) for name in self.arguments], slots=True)
        several = list.__class_getitem__(takes)
        group = [("state", bytes | None), ("add", several), ("remove", several), ("merge", list[bytes])]
        self.inputs = [Port("group", _schema.row(dataclasses.make_dataclass("Group", group, slots=True)))]
        self.outputs = [Port("out", _schema.row(dataclasses.make_dataclass("Made", [("state", bytes), ("value", gives)], slots=True)))]

    def group(self, row: Any) -> Any:
        """Computes a group's next state and its result."""
        kept = self._open(row.state)
        for values, name in ((row.add, "add"), (row.remove, "remove")):
            step = getattr(kept, name, kept.add)
            for v in values:
                if len(self.arguments) == 1:
                    step(v)
                else:
                    step(*[getattr(v, a) for a in self.arguments])
        for part in row.merge:
            kept.merge(self._open(part))
        made: Any = self.outputs[0].row.cls
        return made(_json.write(kept), kept.result())

    def _open(self, stored: bytes | None) -> Any:
        return self.cls() if stored is None else _json.restore(self.cls, json.loads(stored))


@dataclass_transform(field_specifiers=(dataclasses.field,))
def aggregate[C: type](cls: C) -> C:
    """Declares a class as an aggregate function for SQL, named after the class in lowercase.

    The fields are the state of a group, as with @weir.state. add(self, ...) adds the arguments of one row, and
    result(self) returns the result. Without remove(self, ...), the input must be append-only. Session windows
    require merge(self, part).
    """
    for name in ("add", "result"):
        if not hasattr(cls, name):
            raise TypeError(f"{cls.__name__} has no method {name}(self, ...)")
    doc = cls.__doc__ or ""
    made = state(cls)
    Aggregate(made, doc)
    return made
