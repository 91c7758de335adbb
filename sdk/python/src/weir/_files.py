"""A read-only file system in memory, so that __file__, pkgutil and importlib.resources work in the sandbox.

mount replaces the functions of io and os on which os.path and pathlib are built. Paths outside ROOT go to the originals,
which find no files.
"""

from __future__ import annotations

import builtins
import errno
import io
import os
import stat
from collections.abc import Callable, Iterator
from typing import Any

ROOT = "/weir"
PROJECT = ROOT + "/project"
_TOO_LARGE = "the data files of its package exceed the limit of 4 MiB, or of 24 MiB compressed if your own code imports the package"

# The contents by absolute path. None is a file that exists in the project's environment but was not uploaded.
files: dict[str, bytes | memoryview | None] = {}
compressed: dict[str, memoryview] = {}  # with gzip; their entries in files are None
directories: dict[str, set[str]] = {}


def add(path: str, data: bytes | memoryview | None) -> None:
    files[path] = data
    while path != ROOT:
        path, _, name = path.rpartition("/")
        known = path in directories
        directories.setdefault(path, set()).add(name)
        if known:
            return


def _error(code: int, path: str, text: str = "") -> OSError:
    return OSError(code, text or os.strerror(code), path)


def _missing(path: str) -> OSError:
    return _error(errno.ENOENT, path, "No such file in the sandbox, which has only imported code, package data and the assets directory")


def _not_uploaded(file: str) -> RuntimeError:
    fix = "name its module in a '# weir: include' comment" if file.endswith(".py") else "move it to the assets directory"
    return RuntimeError(f"{file} was not uploaded to the sandbox; {fix}")


def _size(path: str) -> int:
    return int.from_bytes(compressed[path][-4:], "little") if path in compressed else len(files.get(path) or b"")


def read(path: str) -> bytes:
    if path not in files:
        raise _error(errno.EISDIR, path) if path in directories else _missing(path)
    if path in compressed:
        import zlib

        return zlib.decompress(compressed[path], 16 + zlib.MAX_WBITS, _size(path))
    data = files[path]
    if data is None:  # not an OSError, which libraries take for an optional file
        if path.startswith(PROJECT + "/"):
            raise _not_uploaded(path.removeprefix(PROJECT + "/"))
        cause = "it is native code" if path.endswith((".so", ".pyd")) else _TOO_LARGE
        raise RuntimeError(f"{path} is not available in the sandbox, because {cause}; use a remote function")
    return bytes(data)


def _open(
    path: str, mode: str = "r", buffering: int = -1, encoding: Any = None, errors: Any = None, newline: Any = None, **_: Any
) -> io.IOBase:
    if set(mode) & set("wax+"):
        raise _error(errno.EROFS, path)
    raw = io.BytesIO(read(path))
    raw.name = path
    binary = io.BufferedReader(raw)
    return binary if "b" in mode else io.TextIOWrapper(binary, "utf-8" if encoding in (None, "locale") else encoding, errors, newline)


def _stat(path: str, **_: Any) -> os.stat_result:
    if path not in files and path not in directories:
        raise _missing(path)
    mode = stat.S_IFDIR | 0o555 if path in directories else stat.S_IFREG | 0o444
    return os.stat_result((mode, hash(path), 0, 1, 0, 0, _size(path), 0, 0, 0))


def _access(path: str, mode: int, **_: Any) -> bool:
    return (path in files or path in directories) and not mode & os.W_OK


def _listdir(path: str) -> list[str]:
    if path not in directories:
        raise _error(errno.ENOTDIR, path) if path in files else _missing(path)
    return sorted(directories[path])


class _Entry:
    """Stands in for os.DirEntry."""

    def __init__(self, directory: str, name: str) -> None:
        self.name, self.path = name, f"{directory}/{name}"

    def __fspath__(self) -> str:
        return self.path

    def is_dir(self, **_: Any) -> bool:
        return self.path in directories

    def is_file(self, **_: Any) -> bool:
        return self.path in files

    def is_symlink(self) -> bool:
        return False

    def stat(self, **_: Any) -> os.stat_result:
        return _stat(self.path)


class _Scan:
    """Stands in for the iterator of os.scandir."""

    def __init__(self, path: str) -> None:
        self.entries = iter([_Entry(path, name) for name in _listdir(path)])

    def __iter__(self) -> Iterator[_Entry]:
        return self

    def __next__(self) -> _Entry:
        return next(self.entries)

    def __enter__(self) -> _Scan:
        return self

    def __exit__(self, *_: object) -> None:
        pass

    def close(self) -> None:
        pass


def _overlay(original: Callable[..., Any], own: Callable[..., Any], keyword: str) -> Callable[..., Any]:
    def call(*args: Any, **options: Any) -> Any:
        path = args[0] if args else options.get(keyword)
        if isinstance(path, str | os.PathLike):
            path = os.path.normpath(os.fsdecode(path))
            if f"{path}/".startswith(f"{ROOT}/"):
                options.pop(keyword, None)
                return own(path, *args[1:], **options)
            if files.get(f"{PROJECT}/{path}", b"") is None:  # a unit test finds it in the working directory
                raise _not_uploaded(path)
        return original(*args, **options)

    return call


def mount() -> None:
    builtins.open = io.open = _overlay(io.open, _open, "file")
    replaced: dict[str, Callable[..., Any]] = {"stat": _stat, "lstat": _stat, "access": _access, "listdir": _listdir, "scandir": _Scan}
    for name, own in replaced.items():
        setattr(os, name, _overlay(getattr(os, name), own, "path"))
