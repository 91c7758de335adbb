"""Scalar functions for SQL, which take and return plain values instead of rows."""

from __future__ import annotations

import dataclasses
import sys
from collections.abc import Callable, Iterator
from types import CodeType, ModuleType
from typing import Any

from . import _schema
from ._endpoint import Endpoint
from ._function import ONE, ROW, Function, Handler, Port


class Scalar[**P, R](Function[P, R]):
    """Runs a plain function on rows that have one column per argument."""

    def resolve(self) -> None:
        if self.inputs:
            return
        plain = self.handlers[0]
        try:
            takes, gives = _rows(plain)
            self.inputs, self.outputs = [Port("arguments", _schema.row(takes))], [Port("out", _schema.row(gives))]
        except TypeError as e:
            raise TypeError(f"{plain.where}: {e}") from None
        call, names = plain.call, plain.parameters
        self.endpoints = [name for name in names if name not in self.inputs[0].row.names]
        endpoints = {name: Endpoint(name) for name in self.endpoints}

        def handle(row: Any) -> Any:
            return gives(call(*[getattr(row, name) for name in names]))

        async def handle_async(row: Any) -> Any:
            return gives(await call(*[endpoints.get(name) or getattr(row, name) for name in names]))

        self.handlers = [Handler(handle_async if plain.is_async else handle, gives=ONE, arguments=[(ROW, 0, None)])]


def _rows(h: Handler) -> tuple[type, type]:
    known = _schema.hints(h.call)
    if not h.parameters or any(name not in known for name in (*h.parameters, "return")):
        raise TypeError("a scalar function requires at least one parameter, and annotations for its parameters and its result")
    arguments = [(name, known[name]) for name in h.parameters if known[name] is not Endpoint]
    if len(arguments) < len(h.parameters) and not h.is_async:
        raise TypeError("a function with an endpoint must be declared with async def")
    takes = dataclasses.make_dataclass("Arguments", arguments, slots=True)
    return takes, dataclasses.make_dataclass("Result", [("value", known["return"])], slots=True)


def scalar[**P, R](call: Callable[P, R]) -> Function[P, R]:
    """Declares a scalar function for SQL. If an argument is NULL and its type does not allow None, the result is NULL.

    An async function can also take parameters of type weir.Endpoint, which are not arguments in SQL.
    """
    return Scalar(call, ())


def inline(name: str, hints: dict[str, Any], body: str) -> Function[..., Any]:
    """Declares the scalar function of a CREATE FUNCTION statement. hints has its parameters, followed by "return"."""
    import ast

    # The body is parsed separately, because indenting it would change its multi-line strings.
    file = f"function {name}"
    first = next((line for line in body.split("\n") if line.strip() and not line.lstrip().startswith("#")), "")
    if first[:1].isspace():
        try:
            block: Any = ast.parse("if True:\n" + body, file)
        except SyntaxError as e:
            e.lineno = e.lineno and e.lineno - 1
            raise
        statements = ast.increment_lineno(block, -1).body
        statements[:1] = statements[0].body
    else:
        statements = ast.parse(body, file).body
    if not any(map(_exits, statements)):
        raise TypeError(f"the body of function {name} has no return statement outside of nested functions")
    keyword = "async def" if Endpoint in hints.values() else "def"
    module: Any = ast.parse(f"{keyword} __body({', '.join(list(hints)[:-1])}): pass", file)
    if "Decimal" in repr(hints):
        import decimal

        decimal.getcontext().prec = 76  # the product of two DECIMAL(38) values
    names: dict[str, Any] = {"__name__": name}
    if code := _module_code(name, hints, statements, file):
        own = sys.modules[file] = ModuleType(file)
        exec(code, vars(own))
        names |= {name: getattr(own, name), "__module": own}
        endpoints = "\n".join(f"__module.{key} = {key}" for key, hint in hints.items() if hint is Endpoint)
        statements = ast.parse(endpoints).body + statements[-1:]
    module.body[0].body = statements or module.body[0].body
    exec(compile(module, file, "exec"), names)
    call = names["__body"]
    call.__name__, call.__annotations__ = name, hints
    return scalar(call)


def _exits(statement: Any) -> bool:
    """Reports whether a statement contains a return or raise statement outside of nested functions."""
    import ast

    if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef | ast.expr):
        return False
    return isinstance(statement, ast.Return | ast.Raise) or any(map(_exits, ast.iter_child_nodes(statement)))


def _module_code(name: str, hints: dict[str, Any], statements: list[Any], file: str) -> CodeType | None:
    """Compiles a body that defines the function, without the call that platform/plan/sql/inline appends.

    Returns None if the body must run for each row, for example because it reads an argument outside of the function.
    """
    import ast

    if not any(isinstance(s, ast.FunctionDef | ast.AsyncFunctionDef) and s.name == name for s in statements[:-1]):
        return None
    module = ast.Module(statements[:-1], [])
    try:
        code = compile(module, file, "exec")
    except SyntaxError:  # return, await or nonlocal
        return None
    uses = set(_name_uses(code))
    requires_module = any(isinstance(n, ast.Global) or (isinstance(n, ast.alias) and n.name == "*") for n in ast.walk(module))
    for parameter, hint in hints.items():
        read = ("LOAD_NAME", parameter) in uses or (("LOAD_GLOBAL", parameter) in uses and hint is not Endpoint)
        if read and not (requires_module and uses & {("STORE_NAME", parameter), ("STORE_GLOBAL", parameter)}):
            return None
    return code


def _name_uses(code: CodeType) -> Iterator[tuple[str, str]]:
    import dis

    for instruction in dis.get_instructions(code):
        if isinstance(instruction.argval, CodeType):
            yield from _name_uses(instruction.argval)
        elif instruction.opcode in dis.hasname:
            yield instruction.opname, instruction.argval
