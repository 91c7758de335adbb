"""Loads the script. In its own modules, the clock of the standard library is that of the call, as in the sandbox."""

from __future__ import annotations

import ast
import builtins
import importlib
import sys
import time
import traceback
from collections.abc import Callable, Sequence
from datetime import date, datetime, tzinfo
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import BuiltinFunctionType, CodeType, ModuleType
from typing import Any

from .. import _host
from .._function import declared

_WRAPPER = "__weir_clock__"


def _micros() -> int:
    try:
        return _host.micros()
    except RuntimeError:  # no handler is running
        return time.time_ns() // 1000


def _now(tz: tzinfo | None = None) -> datetime:
    moment = _host.EPOCH + _micros() * _host.MICROSECOND
    return moment.astimezone(tz) if tz else moment.replace(tzinfo=None)  # the sandbox's time zone is UTC


_CLOCKS: dict[Any, Callable[..., Any]] = {
    time.time: lambda: _micros() / 1e6,
    time.time_ns: lambda: _micros() * 1000,
    time.gmtime: lambda seconds=None: time.gmtime(_micros() // 1_000_000 if seconds is None else seconds),
    time.localtime: lambda seconds=None: time.localtime(_micros() // 1_000_000 if seconds is None else seconds),
    time.ctime: lambda seconds=None: time.ctime(_micros() // 1_000_000 if seconds is None else seconds),
    time.asctime: lambda moment=None: time.asctime(moment or time.localtime(_micros() // 1_000_000)),
    time.strftime: lambda pattern, moment=None: time.strftime(pattern, moment or time.localtime(_micros() // 1_000_000)),
    datetime.now: _now,
    datetime.utcnow: lambda: _now(),
    datetime.today: lambda: _now(),
    date.today: lambda: _now().date(),
}
_NAMES = {clock.__name__ for clock in _CLOCKS}


def _call_clock(value: Any) -> Any:
    return _CLOCKS.get(value, value) if type(value) is BuiltinFunctionType else value


class _ClockRewriter(ast.NodeTransformer):
    """Passes each expression that can be a clock through _call_clock. Built-in classes cannot be patched."""

    def visit_Attribute(self, node: ast.Attribute) -> Any:
        self.generic_visit(node)
        return ast.copy_location(_wrapped(node), node) if node.attr in _NAMES and isinstance(node.ctx, ast.Load) else node

    def visit_ImportFrom(self, node: ast.ImportFrom) -> Any:
        names = [alias.asname or alias.name for alias in node.names if node.module == "time" and alias.name in _NAMES]
        return [node, *(ast.copy_location(ast.Assign([ast.Name(n, ast.Store())], _wrapped(ast.Name(n, ast.Load()))), node) for n in names)]

    def visit_match_case(self, node: ast.match_case) -> Any:
        pattern, node.pattern = node.pattern, ast.MatchAs()  # a pattern cannot contain a call
        self.generic_visit(node)
        node.pattern = pattern
        return node


def _wrapped(value: ast.expr) -> ast.expr:
    return ast.Call(ast.Name(_WRAPPER, ast.Load()), [value], [])


class _Loader(SourceFileLoader):
    def get_code(self, fullname: str) -> CodeType:
        tree = _ClockRewriter().visit(ast.parse(self.get_data(self.path), self.path))
        code: CodeType = compile(ast.fix_missing_locations(tree), self.path, "exec", dont_inherit=True)
        return code


class Script:
    """The script and the modules in its directory."""

    def __init__(self, path: Path) -> None:
        self.path, self.directory = path, path.parent

    def load(self) -> None:
        """Imports the script, and resolves its functions."""
        setattr(builtins, _WRAPPER, _call_clock)
        sys.path.insert(0, str(self.directory))
        sys.meta_path.insert(sys.meta_path.index(PathFinder), self)
        importlib.import_module(self.path.stem)
        if not declared:
            raise LookupError(f"{self.path.name} declares no function; decorate one with @weir.map or @weir.keyed(key=...)")
        for f in declared:
            f.resolve()

    def find_spec(self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        """Implements importlib.abc.MetaPathFinder."""
        spec = PathFinder.find_spec(fullname, path, target)
        if spec and spec.origin and isinstance(spec.loader, SourceFileLoader) and self._own_name(spec.origin):
            spec.loader = _Loader(fullname, spec.origin)
        return spec

    def _own_name(self, file: str) -> str:
        """Returns the relative path of one of the user's files, and an empty string for any other."""
        path = Path(file)
        if not path.is_relative_to(self.directory) or path.is_relative_to(Path(_host.__file__).parent):
            return ""
        name = path.relative_to(self.directory)
        installed = {"site-packages", "dist-packages"}.intersection(name.parts) or path.is_relative_to(Path(ast.__file__).parent)
        return "" if installed else name.as_posix()

    def reason(self, e: BaseException, handler: Any = None) -> str:
        """Describes an exception, with the last line of the script in its traceback, or else with the handler."""
        where = ""
        for frame, line in traceback.walk_tb(e.__traceback__):
            if name := self._own_name(frame.f_code.co_filename):
                where = f"{name}:{line}: "
        if not where and handler and (name := self._own_name(handler.__code__.co_filename)):
            where = f"{name}:{handler.__code__.co_firstlineno}: {handler.__name__}(): "
        return f"{where}{type(e).__name__}: {e}".encode(errors="replace")[:4000].decode(errors="ignore")
