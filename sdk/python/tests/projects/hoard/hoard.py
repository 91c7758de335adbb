"""A function whose global cache fills the memory of its instance."""

import secrets
from dataclasses import dataclass

import weir


@dataclass
class Row:
    size: int


@dataclass
class Token:
    token: str


cache: list[str] = []


@weir.map
def hoard(row: Row) -> Token:
    cache.append("x" * row.size)
    return Token(secrets.token_hex(16))
