"""The Python part of base/bridge.c: finds the script and describes its functions."""

from __future__ import annotations

from typing import Any

import _weir  # type: ignore[import-not-found]

from . import _defaults, _entropy, _host, _importer, _manifest, _stdlib
from ._function import Function, Handler, declared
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
    return f.name, _manifest.key_type(f).shape(), inputs, outputs, states, timers, ",".join(_manifest.requires(f))


def manifest() -> str:
    """Returns the manifest of abi/README.md, section 9."""
    for f in declared:
        for h in f.handlers:
            _importer.check_imports(h.call)
    return _manifest.text(_manifest.describe())


def configure(function: str, text: str) -> None:
    """Fills in the configurations of a function."""
    for f in declared:
        if f.name == function:
            f.configure(text)


def reason(e: BaseException, handler: Any = None) -> str:
    """Describes an exception, with the last line of the script in its traceback."""
    where, trace = "", e.__traceback__
    while trace:
        file = trace.tb_frame.f_code.co_filename
        if not file.startswith("<"):
            where = f"{file}:{trace.tb_lineno}: "
        trace = trace.tb_next
    if name := _importer.missing_native(e):
        return f"{where}{name} is a native extension, which cannot run in the sandbox; run the script in your own process with `process:`"
    if isinstance(e, ModuleNotFoundError):
        return f"{where}{type(e).__name__}: {e}{_importer.explain_missing(e)}"
    if isinstance(e, SyntaxError) and e.filename:
        return f"{e.filename}:{e.lineno}: {type(e).__name__}: {e.msg} (functions run on Python 3.13)"
    if not where and handler is not None and not handler.__code__.co_filename.startswith("<"):
        where = f"{handler.__code__.co_filename}:{handler.__code__.co_firstlineno}: {handler.__name__}(): "
    if isinstance(e, MemoryError) and not e.args:
        return f"{where}MemoryError: the function has reached its memory limit; raise memory_mib"
    return f"{where}{type(e).__name__}: {e}"
