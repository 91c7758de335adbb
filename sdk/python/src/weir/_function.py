"""Function declarations: the meaning of their parameters, and their entries in a manifest."""

from __future__ import annotations

import collections.abc
import dataclasses
import typing
from collections.abc import Callable
from datetime import datetime, timedelta
from typing import Annotated, Any, dataclass_transform

from . import _defaults, _schema
from ._endpoint import Endpoint, synchronous
from ._handles import Context, EventTimer, Kind, List, Map, Output, ProcessingTimer

# The kinds of arguments and results, as in base/bridge.c.
GIVEN, ROW, STATE, FIRED, KIND = range(5)
NOTHING, ONE, MANY, WHETHER, COLUMNS = range(5)

_COROUTINE, _ASYNC_GENERATOR = 0x80, 0x200  # flags of code objects

_MANY = (list, collections.abc.Iterator, collections.abc.Iterable, collections.abc.Generator, collections.abc.Sequence)


@dataclasses.dataclass(frozen=True)
class Keep:
    """The TTL and the size limit of a state."""

    ttl: timedelta | None = None
    on_read: bool = False
    max_bytes: int = 0


def keep(ttl: timedelta | None = None, *, on_read: bool = False, max_bytes: int = 0) -> Keep:
    """Sets the options of a state: Annotated[weir.Map[str, int], weir.keep(timedelta(days=1))].

    ttl expires a value that long after its last write or, with on_read, its last access. max_bytes limits the state
    of a class. The default is 64 KiB, and the maximum is 1 MiB.
    """
    return Keep(ttl, on_read, max_bytes)


@dataclass_transform(field_specifiers=(dataclasses.field,))
def state[C: type](cls: C) -> C:
    """Declares a class as keyed state. It becomes a dataclass, and a new key starts with the fields' defaults."""
    made: Any = dataclasses.dataclass(slots=True)(cls)
    for f in dataclasses.fields(made):
        if f.default is dataclasses.MISSING and f.default_factory is dataclasses.MISSING:
            raise TypeError(f"{cls.__name__}.{f.name} requires a default, which is the initial value for a new key")
    made.__weir__ = "state"
    return typing.cast(C, made)


@dataclass_transform(field_specifiers=(dataclasses.field,))
def config[C: type](cls: C) -> C:
    """Declares a class as a function's configuration. It becomes a dataclass, and its fields can have defaults."""
    made: Any = dataclasses.dataclass(slots=True)(cls)
    made.__weir__ = "config"
    return typing.cast(C, made)


def clear(value: Any) -> None:
    """Clears a key's state and resets all fields to their defaults."""
    fresh = type(value)()
    for name in _defaults.field_names(value.__class__):
        setattr(value, name, getattr(fresh, name))
    _defaults.note_cleared(value)


@dataclasses.dataclass
class Port:
    """An input or an output."""

    name: str
    row: _schema.Type
    key: tuple[str, ...] = ()
    broadcast: bool = False


@dataclasses.dataclass
class Held:
    """A state: a class, a map or a list."""

    name: str
    kind: str
    value: _schema.Type
    key: _schema.Type | None
    options: Keep
    shared: bool = False  # it belongs to no key

    @property
    def text(self) -> str:
        return self.value.fields if self.value.kind == _schema.STRUCT else f"1:value:{self.value}"


@dataclasses.dataclass
class Handler:
    """A Python function and its arguments."""

    call: Callable[..., Any]
    key: tuple[str, ...] = ()
    timer: str = ""
    broadcast: bool = False
    gives: int = NOTHING
    arguments: list[tuple[int, int, Any]] = dataclasses.field(default_factory=list)

    @property
    def parameters(self) -> tuple[str, ...]:
        return self.call.__code__.co_varnames[: self.call.__code__.co_argcount]

    @property
    def is_async(self) -> bool:
        return bool(self.call.__code__.co_flags & _COROUTINE)

    @property
    def entry(self) -> Callable[..., Any]:
        """The synchronous function that runs the handler."""
        return synchronous(self.call) if self.is_async else self.call

    @property
    def where(self) -> str:
        code = self.call.__code__
        return f"{code.co_filename}:{code.co_firstlineno}: {self.call.__name__}()"


declared: list[Function[..., Any]] = []


class Function[**P, R]:
    """A function that pipelines can run. Calling it directly calls the undecorated function."""

    type = ""  # of a stateful function
    workflow: dict[str, list[str]] | None = None  # its entry in the manifest
    aggregate: dict[str, bool] | None = None  # of an aggregate function that keeps state

    def __init__(self, call: Callable[P, R], key: tuple[str, ...], gives: int | None = None) -> None:
        self.call = call
        self.name: str = call.__name__
        self.doc = (call.__doc__ or "").strip().partition("\n")[0]
        self.handlers = [Handler(call, key)]
        self.gives = gives
        self.inputs: list[Port] = []
        self.outputs: list[Port] = []
        self.states: list[Held] = []
        self.timers: dict[str, tuple[bool, Handler | None]] = {}
        self.configs: list[Any] = []
        self.endpoints: list[str] = []
        self.changelog = False
        self.shared: set[str] = set()
        declared.append(self)

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> R:
        return self.call(*args, **kwargs)

    def input[F: Callable[..., Any]](self, *, key: str | tuple[str, ...] = ()) -> Callable[[F], F]:
        """Declares another input, named after the first parameter of its handler."""

        def add(call: F) -> F:
            self.handlers.append(Handler(call, _names(key)))
            return call

        return add

    def broadcast[F: Callable[..., Any]](self, call: F) -> F:
        """Declares a broadcast input. Its rows have no key, and the maps that its handler takes are broadcast state."""
        self.handlers.append(Handler(call, broadcast=True))
        return call

    def timer[F: Callable[..., Any]](self, call: F) -> F:
        """Declares the handler of the timer with the same name. A datetime parameter receives the timer's time."""
        self.handlers.append(Handler(call, timer=call.__name__))
        return call

    def configure(self, text: str) -> None:
        """Fills in the configurations from a JSON object."""
        for made in self.configs:
            from ._config import fill

            fill(made, text)

    def resolve(self) -> None:
        """Resolves all parameters. It runs after the script is loaded, because types may follow the functions."""
        if self.inputs:
            return
        self.handlers.sort(key=lambda h: h.broadcast)  # broadcast inputs come last
        for h in self.handlers:
            if h.broadcast:
                self.shared.update(name for name, hint in _schema.hints(h.call).items() if typing.get_origin(_bare(hint)[0]) is Map)
        returned: dict[str, _schema.Type] = {}
        for h in self.handlers:  # first, because output 0 is the main one
            try:
                row = self._returns(h)
            except TypeError as e:
                raise TypeError(f"{h.where}: {e}") from None
            if row and returned.setdefault("out", row) != row:
                raise TypeError(f"{h.where}: all handlers of a function must return the same row type")
        self.outputs = [Port("out", row) for row in returned.values()]
        for h in self.handlers:
            try:
                self._arguments(h)
            except TypeError as e:
                raise TypeError(f"{h.where}: {e}") from None
        for name, (_, handler) in self.timers.items():
            if handler is None:
                raise TypeError(f"{self.handlers[0].where}: timer {name} has no handler; add @{self.name}.timer to a function named {name}")
        if self.gives == COLUMNS and (len(self.inputs) > 1 or len(self.outputs) != 1 or self.changelog):
            raise TypeError(f"{self.handlers[0].where}: a vectorized function has one input, and its return value is the only output")
        if (self.timers or any(not s.shared for s in self.states)) and not self.inputs[0].key:
            raise TypeError(f"{self.handlers[0].where}: only a keyed function has state and timers; write @weir.keyed(key=...)")
        self._order_states()

    def _order_states(self) -> None:
        """Moves broadcast state after keyed state, as the ABI requires."""
        order = sorted(range(len(self.states)), key=lambda i: self.states[i].shared)
        places = {old: new for new, old in enumerate(order)}
        self.states = [self.states[i] for i in order]
        for h in self.handlers:
            h.arguments = [(kind, places[i] if kind == STATE else i, given) for kind, i, given in h.arguments]
            for _, _, given in h.arguments:
                if isinstance(given, (Map, List)):
                    given._at = places[given._at]

    def _returns(self, h: Handler) -> _schema.Type | None:
        if h.call.__code__.co_flags & _ASYNC_GENERATOR:
            raise TypeError("an async handler cannot yield; return a list, or emit rows to a weir.Output")
        known = _schema.hints(h.call)
        if self.gives == WHETHER:
            h.gives = WHETHER
            return _schema.row(known[h.parameters[0]])
        if self.gives == COLUMNS:
            h.gives = COLUMNS
            return _schema.sheet(known.get("return"))
        hint, _ = _schema.optional(known.get("return", type(None)))
        if h.broadcast and hint is not type(None):
            raise TypeError("a broadcast handler cannot have outputs; store its rows in a weir.Map for other handlers")
        if hint is type(None):  # a parameter may be the main output
            main = known.get("out")
            return _schema.row(typing.get_args(main)[0]) if typing.get_origin(main) is Output else None
        h.gives = MANY if typing.get_origin(hint) in _MANY else ONE
        return _schema.row(typing.get_args(hint)[0] if h.gives == MANY else hint)

    def _arguments(self, h: Handler) -> None:
        known = _schema.hints(h.call)
        names = h.parameters
        for i, name in enumerate(names):
            if name not in known:
                raise TypeError(f"parameter {name} has no type")
            if i == 0 and not h.timer:
                self._input(name, known[name], h)
                h.arguments.append((ROW, 0, None))
                continue
            argument = self._argument(name, known[name], bool(h.timer))
            if h.broadcast and not isinstance(argument[2], (Map, Context)) and getattr(argument[2], "__weir__", "") != "config":
                raise TypeError(f"parameter {name}: a broadcast handler has no key; use a weir.Map")
            if isinstance(argument[2], Endpoint) and not h.is_async:
                raise TypeError(f"parameter {name}: a handler with an endpoint must be declared with async def")
            h.arguments.append(argument)
        if h.timer:
            if h.timer not in self.timers:
                raise TypeError(f"{self.name} has no timer {h.timer}; declare it with a handler parameter `{h.timer}: weir.EventTimer`")
            self.timers[h.timer] = (self.timers[h.timer][0], h)
        elif not names:
            raise TypeError("the first parameter must be the row")

    def _input(self, name: str, hint: Any, h: Handler) -> None:
        row = _schema.sheet(hint) if self.gives == COLUMNS else _schema.row(hint)
        for column in h.key:
            if column not in row.names:
                raise TypeError(f"key {column} is not a field of {hint.__name__}, which has {', '.join(row.names)}")
        if any(p.name == name for p in self.inputs):
            raise TypeError(f"two inputs are named {name}; rename the first parameter of one handler")
        self.inputs.append(Port(name, row, h.key, h.broadcast))

    def _argument(self, name: str, hint: Any, fired: bool) -> tuple[int, int, Any]:
        hint, more = _bare(hint)
        options = next((a for a in more if isinstance(a, Keep)), Keep())
        origin, args = typing.get_origin(hint), typing.get_args(hint)
        if hint is datetime and fired:
            return FIRED, 0, None
        if hint is Context:
            return GIVEN, 0, Context()
        if hint is Endpoint:
            if self.type and self.workflow is None:
                raise TypeError(f"parameter {name}: a stateful function can await endpoints only if it is declared with @weir.workflow")
            if name not in self.endpoints:
                self.endpoints.append(name)
            return GIVEN, 0, Endpoint(name)
        if hint is Kind:
            self.changelog = True
            return KIND, 0, tuple(Kind)
        if hint in (EventTimer, ProcessingTimer):
            event = hint is EventTimer
            if self.timers.setdefault(name, (event, None))[0] != event:
                raise TypeError(f"timer {name} uses event time in one handler and processing time in another")
            return GIVEN, 0, hint(list(self.timers).index(name))
        if origin is Output:
            return GIVEN, 0, Output(self._output(name, _schema.row(args[0])))
        if origin is Map:
            key = _schema.of(args[0])
            if key.kind not in _schema.MAP_KEYS or key.nullable:
                raise TypeError(f"{name}: invalid map key type {args[0]}; use int, str, bytes, bool, date or datetime")
            if name in self.shared and options.ttl:
                raise TypeError(f"{name} is broadcast state, which does not support a TTL; remove entries with del")
            return GIVEN, 0, Map(self._state(Held(name, "map", self._value(name, args[1]), key, options, name in self.shared)))
        if origin is List:
            return GIVEN, 0, List(self._state(Held(name, "list", self._value(name, args[0]), None, options)))
        marked = getattr(hint, "__weir__", "")
        if marked == "state":
            return STATE, self._state(Held(name, "value", _schema.row(hint), None, options)), None
        if marked == "config":
            made = object.__new__(hint)
            self.configs.append(made)
            return GIVEN, 0, made
        raise TypeError(f"parameter {name}: unsupported type {getattr(hint, '__name__', hint)}; for state, use a class with @weir.state")

    def _value(self, name: str, hint: Any) -> _schema.Type:
        t = _schema.of(hint)
        if t.nullable:
            raise TypeError(f"{name}: values cannot be None")
        return t

    def _output(self, name: str, row: _schema.Type) -> int:
        for i, o in enumerate(self.outputs):
            if o.name == name:
                if o.row != row:
                    raise TypeError(f"output {name} has a different row type in another handler")
                return i
        self.outputs.append(Port(name, row))
        return len(self.outputs) - 1

    def _state(self, s: Held) -> int:
        for i, known in enumerate(self.states):
            if known.name == s.name:
                if (known.kind, known.value, known.key) != (s.kind, s.value, s.key):
                    raise TypeError(f"state {s.name} has a different type in another handler")
                if s.options != Keep():
                    known.options = s.options
                return i
        self.states.append(s)
        return len(self.states) - 1


graphs: list[dict[str, Any]] = []


def pipeline(graph: dict[str, Any]) -> None:
    """Declares the pipeline for `weir pipeline apply clicks.py`: a pipeline file's fields, with dataclasses as
    columns.
    """
    graphs.append(graph)


def _bare(hint: Any) -> tuple[Any, tuple[Any, ...]]:
    """Removes Annotated[...] from a hint."""
    if typing.get_origin(hint) is not Annotated:
        return hint, ()
    args = typing.get_args(hint)
    return args[0], args[1:]


def _names(key: str | tuple[str, ...]) -> tuple[str, ...]:
    return (key,) if isinstance(key, str) else tuple(key)


def map[**P, R](call: Callable[P, R]) -> Function[P, R]:
    """Declares a stateless function that returns one row per input row, or None."""
    return Function(call, ())


def filter[**P](call: Callable[P, bool]) -> Function[P, bool]:
    """Declares a function that keeps the rows for which it returns true."""
    return Function(call, (), WHETHER)


def flat_map[**P, R](call: Callable[P, R]) -> Function[P, R]:
    """Declares a function that yields or returns any number of rows per input row."""
    return Function(call, ())


def columns[**P, R](call: Callable[P, R]) -> Function[P, R]:
    """Declares a vectorized function, which receives a few thousand rows at a time and is much faster.

    The first parameter and the result are dataclasses whose fields are columns, such as Sequence[float]. Numeric
    input columns are memoryviews, and others are lists. An output column can be any sequence. If the function
    raises, Weir retries with fewer rows to find the failing one, so it must keep nothing between calls.

    In your own process, a column can also be Annotated[numpy.ndarray, float] or Annotated[pyarrow.Array, float].
    """
    return Function(call, (), COLUMNS)


def process[**P, R](call: Callable[P, R]) -> Function[P, R]:
    """Declares a function without a key that has side outputs, several inputs or a configuration."""
    return Function(call, ())


def keyed[**P, R](*, key: str | tuple[str, ...]) -> Callable[[Callable[P, R]], Function[P, R]]:
    """Declares a keyed function with state and timers."""
    if not key:
        raise TypeError("a key requires at least one column: @weir.keyed(key='user')")
    return lambda call: Function(call, _names(key))
