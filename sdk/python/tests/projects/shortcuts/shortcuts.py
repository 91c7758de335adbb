"""Evaluates each row's code with the methods of base/shortcuts.h, or with the Python methods that they replace."""

import functools
import json
import re
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, timezone
from typing import Any

import _weir

import weir

MODELS = {"linear": weir.Model("linear.onnx"), "label": weir.Model("risk.onnx#label"), "scores": weir.Model("risk.onnx#scores")}
NAMES = {"datetime": datetime, "UTC": UTC, "EAST": timezone(timedelta(hours=3)), "Kind": weir.Kind, "json": json, "re": re}


@dataclass
class Call:
    key: str
    code: str
    plain: bool


@dataclass
class Result:
    key: str
    text: str


class Plain:
    """Calls the Python methods of a handle or a model."""

    def __init__(self, wrapped: Any) -> None:
        self.wrapped = wrapped

    def __getattr__(self, name: str) -> Any:
        found = getattr(self.wrapped, name)
        return functools.partial(_weir.replaced[name], self.wrapped) if name in _weir.replaced else found


@weir.keyed(key="key")
def call(row: Call, counts: weir.Map[str, int], texts: weir.List[str], out: weir.Output[Result], fired: weir.EventTimer) -> None:
    handles = {"counts": counts, "texts": texts, "out": out, "fired": fired, **MODELS}
    names = {name: Plain(handle) if row.plain else handle for name, handle in handles.items()}
    try:
        text = repr(eval(row.code, {**NAMES, **names, "row": Result(row.key, "emitted")}))
    except Exception as e:
        text = repr(e)
    out.emit(Result(row.key, f"{row.code}\n{text}\n{list(counts.items())} {list(texts)[-2:]}"))


@call.timer
def fired(at: datetime, out: weir.Output[Result], ctx: weir.Context) -> None:
    out.emit(Result(ctx.key, f"fired at {at}"))
