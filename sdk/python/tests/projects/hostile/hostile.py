"""Misbehaves in the way that each row requests, and keeps a counter that must not be affected."""

import contextlib
import os
import sys
from dataclasses import dataclass

import weir


@dataclass(slots=True)
class Ask:
    what: str


@dataclass(slots=True)
class Count:
    what: str
    rows: int


@weir.state
class Seen:
    rows: int = 0


def deeper(n: int) -> int:
    return deeper(n + 1)


def nested() -> str:
    value: list[object] = []
    for _ in range(100_000):
        value = [value]
    return repr(value)


@weir.keyed(key="what")
def everybody(ask: Ask, seen: Seen, notes: weir.Output[Count]) -> Count:
    seen.rows += 1
    match ask.what:
        case "raise":
            raise ValueError("a bad row")
        case "first" if seen.rows == 1:
            raise ValueError("the first row")
        case "in a library":
            int("seven")
        case "recursion":
            deeper(0)
        case "recursion in C":
            nested()
        case "memory":
            return Count(ask.what, len([0] * (1 << 28)))
        case "exit":
            sys.exit(3)
        case "exit at once":
            os._exit(3)
        case "loop":
            while seen.rows > 0:
                pass
        case "file":
            open("/etc/passwd")  # noqa: SIM115
        case "socket":
            __import__("socket")
        case "type":
            return Count(ask.what, "many")  # type: ignore[arg-type]
        case "none":
            return Count(None, 1)  # type: ignore[arg-type]
        case "row":
            return ask  # type: ignore[return-value]
        case "caught":
            with contextlib.suppress(TypeError):
                notes.emit(Count("half a row", "many"))  # type: ignore[arg-type]
        case "large":
            return Count(ask.what, 1 << 64)
        case "print":
            print("a line", "of two words")
            print("and an error", file=sys.stderr)
    return Count(ask.what, seen.rows)
