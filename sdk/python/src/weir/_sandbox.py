"""The Python part of base/bridge.c: finds the script and describes its functions."""

from __future__ import annotations

from typing import Any

import _weir  # type: ignore[import-not-found]

from . import _defaults, _entropy, _host, _importer, _schema, _stdlib
from ._function import Function, Handler, Held, declared, graphs
from ._importer import MAIN, SOURCES


def load(assets: dict[str, bytes]) -> tuple[Any, ...]:
    """Imports the script, and returns its functions in the form of function_read in base/bridge.c."""
    main = assets.get(MAIN)
    if main is None:
        raise LookupError("this module is the Python runtime and requires a script; use the script as the module, such as clicks.py")
    _host.current = _weir
    _host.assets = {name: data for name, data in assets.items() if not name.startswith(SOURCES)}
    _importer.install(assets)
    _stdlib.install()
    script = main.decode().strip()
    __import__(script.removesuffix(".py"))
    if not declared:
        raise LookupError(f"{script} declares no function; decorate one with @weir.map or @weir.keyed(key=...)")
    for f in declared:
        f.resolve()
    _entropy.loading.clear()
    return tuple(_function(f) for f in declared)


def _handler(f: Function[..., Any], h: Handler) -> tuple[Any, ...]:
    return h.entry, h.gives, tuple(h.arguments)


def _key(f: Function[..., Any]) -> _schema.Type:
    first = f.inputs[0]
    kids = tuple(first.row.kids[first.row.names.index(name)] for name in first.key)
    return _schema.Type("", _schema.STRUCT, names=first.key, kids=kids)


def _function(f: Function[..., Any]) -> tuple[Any, ...]:
    rows = [h for h in f.handlers if not h.timer]
    inputs = tuple(
        (p.name, p.row.columns, ",".join(p.key) or None, p.row.shape(), _handler(f, h), p.broadcast)
        for p, h in zip(f.inputs, rows, strict=True)
    )
    outputs = tuple((o.name, o.row.columns, o.row.shape()) for o in f.outputs)
    states = tuple(
        (
            s.name,
            s.kind,
            s.text,
            s.key and s.key.text,
            s.value.shape(),
            s.key and s.key.shape(),
            s.value.cls if s.kind == "value" else None,
            s.options.max_bytes,
            s.shared,
            _defaults.take_cleared if s.kind == "value" and _defaults.can_vary(s.value.cls) else None,
        )
        for s in f.states
    )
    timers = tuple((name, event, _handler(f, h)) for name, (event, h) in f.timers.items() if h)
    return f.name, _key(f).shape(), inputs, outputs, states, timers, ",".join(_requires(f))


def _requires(f: Function[..., Any]) -> list[str]:
    hosted = ["hosted_state"] if any(s.kind != "value" for s in f.states) else []
    nested = any(p.row.nested for p in f.inputs + f.outputs)
    asked = {"nested": nested, "changelog": f.changelog, "broadcast": any(p.broadcast for p in f.inputs)}
    return hosted + [capability for capability, needed in asked.items() if needed]


def manifest() -> str:
    """Returns the manifest of abi/README.md, section 9."""
    import json

    from . import __version__

    for f in declared:
        for h in f.handlers:
            _importer.check_imports(h.call)
    functions = [
        {
            "name": f.name,
            "type": f.type,
            "doc": f.doc,
            "aggregate": f.aggregate,
            "inputs": [{"name": p.name, "columns": p.row.columns, "key": list(p.key), "broadcast": p.broadcast} for p in f.inputs],
            "outputs": [{"name": o.name, "columns": o.row.columns} for o in f.outputs],
            "state": [_held(s) for s in f.states if not s.shared],
            "broadcast_state": [_held(s) for s in f.states if s.shared],
            "timers": [{"name": name, "kind": "event" if event else "processing"} for name, (event, _) in f.timers.items()],
            "requires": _requires(f),
        }
        | ({"endpoints": f.endpoints} if f.endpoints else {})
        | ({"workflow": f.workflow} if f.workflow else {})
        for f in declared
    ]
    minor = max(6 if f.workflow else 4 if f.endpoints else 3 if f.aggregate else 2 for f in declared)
    whole: dict[str, Any] = {"abi": {"major": 1, "minor": minor}, "sdk": "python/" + __version__, "functions": functions}
    if graphs:
        whole["graph"] = graphs[-1]
    return json.dumps(whole, default=lambda cls: _schema.row(cls).columns)


def _held(s: Held) -> dict[str, Any]:
    ttl = s.options.ttl
    out: dict[str, Any] = {
        "name": s.name,
        "kind": s.kind,
        "form": "framed" if s.kind == "value" else "hosted",
        "codec": "row",
        "value": s.text,
        "ttl_ms": int(ttl.total_seconds() * 1000) if ttl else 0,
        "ttl_on": "read_write" if s.options.on_read else "write",
    }
    if s.value.kind == _schema.STRUCT:
        out["placed"] = list(range(1, 1 + len(s.value.names)))  # fields are matched by name
    if s.kind == "value":
        out["max_bytes"] = s.options.max_bytes
    if s.key:
        out["key"] = s.key.text
    return out


def configure(function: str, text: str) -> None:
    """Fills in the configurations of a function."""
    for f in declared:
        if f.name == function:
            for made in f.configs:
                from ._config import fill

                fill(made, text)


def reason(e: BaseException, handler: Any = None) -> str:
    """Describes an exception, with the last line of the script in its traceback."""
    where, trace = "", e.__traceback__
    while trace:
        file = trace.tb_frame.f_code.co_filename
        if not file.startswith("<"):
            where = f"{file}:{trace.tb_lineno}: "
        trace = trace.tb_next
    if name := _importer.missing_native(e):
        return f"{where}{name} is a native extension, which cannot run in the sandbox; use a pure Python package, or a remote function"
    if isinstance(e, ModuleNotFoundError):
        return f"{where}{type(e).__name__}: {e}{_importer.explain_missing(e)}"
    if isinstance(e, SyntaxError) and e.filename:
        return f"{e.filename}:{e.lineno}: {type(e).__name__}: {e.msg} (functions run on Python 3.11)"
    if not where and handler is not None and not handler.__code__.co_filename.startswith("<"):
        where = f"{handler.__code__.co_filename}:{handler.__code__.co_firstlineno}: {handler.__name__}(): "
    if isinstance(e, MemoryError) and not e.args:
        return f"{where}MemoryError: the function has reached its memory limit; raise memory_mib"
    return f"{where}{type(e).__name__}: {e}"
