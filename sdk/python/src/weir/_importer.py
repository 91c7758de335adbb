"""Imports the script, its modules and its packages from the assets that platform/tools/modulefile makes."""

from __future__ import annotations

import os
import sys
from _frozen_importlib import ModuleSpec
from collections.abc import Iterator
from types import ModuleType
from typing import TYPE_CHECKING, Any, cast

from . import _files

if TYPE_CHECKING:
    from importlib.abc import Loader

# The script and its modules are assets below SOURCES, and MAIN names the script. PACKAGES has the modules of installed
# packages and DATA their other files, each as a line "PATH SIZE" per file, an empty line, and the contents. The size of a
# file that was omitted is "-".
SOURCES = "python/"
MAIN = SOURCES + "main"
PACKAGES = SOURCES + "packages"
DATA = SOURCES + "data"
LARGE_DATA = SOURCES + "large-data"  # files that DATA omits, in the same format, each compressed with gzip
OMITTED = SOURCES + "omitted"  # the omitted files of the project, in the same format

PROJECT = _files.PROJECT
SITE = _files.ROOT + "/site-packages"

# The installed extension modules by name.
native: set[str] = set()
# Directories without uploaded files, which must not hide a package of the same name.
_omitted_directories: set[str] = set()


class _Importer:  # an importlib.abc.Loader, whose import would take time
    """Imports from a directory. Code whose file name is in angle brackets is not the user's: see _sandbox.reason."""

    def __init__(self, root: str, shown: str) -> None:
        self.root, self.shown = root, shown

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Any:
        base = f"{self.root}/{name.replace('.', '/')}"
        file = next((f for f in (base + "/__init__.py", base + ".py") if f in _files.files), None)
        if name == "weir.testing":
            raise ModuleNotFoundError(f"{name} is not available in the sandbox; import it only in tests", name=name)
        if file is None and (base not in _files.directories or base in _omitted_directories):
            if base + ".omitted" in _files.files:  # not an ImportError, which would silently select a fallback
                raise RuntimeError(f"the optional package {name} was not uploaded to the sandbox; add the comment '# weir: include {name}'")
            return None
        spec = ModuleSpec(name, cast("Loader", self), origin=file)
        spec.has_location = file is not None
        if file != base + ".py":
            spec.submodule_search_locations = [base]
        return spec

    def create_module(self, spec: Any) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        if file := module.__spec__ and module.__spec__.origin:
            shown = self.shown.format(file.removeprefix(self.root + "/"))
            exec(compile(_files.read(file), shown, "exec", dont_inherit=True), module.__dict__)

    def get_data(self, path: str) -> bytes:
        return _files.read(os.path.normpath(path))

    def get_resource_reader(self, name: str) -> Any:
        from importlib.resources.readers import FileReader
        from types import SimpleNamespace

        return FileReader(cast("Any", SimpleNamespace(path=f"{self.root}/{name.replace('.', '/')}/__init__.py")))


class _Directory:
    """The path entry finder of a directory. It only lets pkgutil list modules, which _Importer then finds."""

    def __init__(self, path: str) -> None:
        if path not in _files.directories:
            raise ImportError(f"{path} is not a directory")
        self.path = path

    def find_spec(self, name: str, target: Any = None) -> None:
        return None

    def iter_modules(self, prefix: str = "") -> Iterator[tuple[str, bool]]:
        for name in sorted(_files.directories[self.path]):
            package = f"{self.path}/{name}/__init__.py" in _files.files
            if package or (name.endswith(".py") and name != "__init__.py"):
                yield prefix + name.removesuffix(".py"), package


def _unpack(packed: bytes | memoryview) -> Iterator[tuple[str, memoryview | None]]:
    head = b""
    while b"\n\n" not in head and len(head) < len(packed):  # a memoryview cannot be searched
        head = bytes(packed[: 2 * len(head) + 4096])
    at = head.index(b"\n\n") + 2
    for line in head[: at - 2].decode().split("\n"):
        path, _, size = line.rpartition(" ")
        if size == "-":
            yield path, None
        else:
            yield path, memoryview(packed)[at : (at := at + int(size))]


def install(assets: dict[str, bytes]) -> None:
    """Makes the assets available as files, and their modules importable."""
    for name, data in assets.items():
        if name in (PACKAGES, DATA):
            for path, content in _unpack(data):
                _files.add(f"{SITE}/{path}", content)
                if path.endswith((".so", ".pyd")):
                    directory, slash, file = path.rpartition("/")
                    native.add((directory + slash + file.partition(".")[0]).replace("/", "."))
        elif name == LARGE_DATA:
            _files.compressed.update((f"{SITE}/{path}", content) for path, content in _unpack(data) if content)
        elif not name.startswith(SOURCES):
            _files.add(f"{PROJECT}/assets/{name}", data)
        elif name not in (MAIN, OMITTED):
            _files.add(f"{PROJECT}/{name.removeprefix(SOURCES)}", data)
    if OMITTED in assets:
        uploaded = set(_files.directories)
        for path, _ in _unpack(assets[OMITTED]):
            _files.add(f"{PROJECT}/{path}", None)
        _omitted_directories.update(_files.directories.keys() - uploaded)
    _files.mount()
    sys.path_hooks.insert(0, cast("Any", _Directory))
    sys.meta_path.insert(0, _Importer(PROJECT, "{}"))
    if SITE in _files.directories:
        sys.meta_path.insert(len(sys.meta_path) - 1, _Importer(SITE, "<{}>"))  # before the finder for sys.path
        sys.path.append(SITE)  # for importlib.metadata


def check_imports(handler: Any) -> None:
    """Imports the packages with native parts that a handler requires, so that a missing one fails before the first row."""
    code = getattr(handler, "__code__", None)
    if not native or code is None or code.co_exceptiontable:  # it may have a fallback
        return
    import dis

    for instruction in dis.get_instructions(code):
        if instruction.opname == "IMPORT_NAME" and any(n.split(".")[0] == instruction.argval.split(".")[0] for n in native):
            __import__(instruction.argval)


def missing_native(e: BaseException | None) -> str | None:
    """Returns the extension module whose import caused an error. Packages often replace the original error with their own."""
    while isinstance(e, ImportError):
        for name in native:
            package, _, module = name.rpartition(".")
            if e.name == name or (e.name == package and f"'{module}'" in str(e)):
                return name
        e = e.__cause__ or e.__context__
    return None


def explain_missing(e: ModuleNotFoundError) -> str:
    """Returns the end of the message for a missing module: the package that imports it, and why the sandbox lacks it."""
    if not e.name or not str(e).startswith("No module named"):
        return ""
    importer, trace = "", e.__traceback__
    while trace:
        names = trace.tb_frame.f_globals
        if str(names.get("__file__")).startswith(SITE):
            importer = f" (imported by {names.get('__name__')})"
        trace = trace.tb_next
    if e.name.partition(".")[0] in sys.stdlib_module_names:
        return f"{importer}; this part of the standard library is not available in the sandbox, so use a remote function"
    return importer and f"{importer}; to upload it to the sandbox, install it and add the comment '# weir: include {e.name}'"
