"""Corrects the parts of the standard library that would otherwise behave differently in the sandbox."""

from __future__ import annotations

import re
import time
from typing import Any

from . import _entropy

_strftime = time.strftime
_GLIBC = {"k": "%_H", "l": "%_I", "P": "%p"}


def strftime(format: str, /, *at: Any) -> str:
    """Adds glibc's directives to time.strftime, which returns an empty string if the C library lacks one."""

    def directive(match: re.Match[str]) -> str:
        flags, letter = match.groups()
        padding = flags.replace("^", "")
        native = _GLIBC.get(letter, "%" + letter)
        text = _strftime("%" + padding + native[-1] if padding else native, *at)
        if not text and letter not in ("z", "Z"):
            raise ValueError(f"the strftime directive {match[0]} is not supported in the sandbox")
        return text.lower() if letter == "P" else text.upper() if "^" in flags else text

    # CPython passes each run of ASCII characters separately, so a lacking directive would empty only a part of other formats.
    whole = format.isascii() and "\0" not in format and _strftime(format, *at)
    return whole or re.sub(r"(?s)%([-_0^#\d]*[EO]?)(.?)", directive, format)


def install() -> None:
    """Applies the corrections that are not built in."""
    time.strftime = strftime
    _entropy.install()
