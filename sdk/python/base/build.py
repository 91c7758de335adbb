"""Builds the interpreter that all Python functions share: one WebAssembly module with CPython for WASI, Weir's
own part, and the standard library modules that work in a sandbox.

    python3.11 build.py OUT/python.wasm

The source is Debian's Python 3.11, which has current security fixes, from `apt-get source`. Alternatively,
--source names an unpacked one from python.org. The compiler and wasi-libc come from PyPI's ziglang, and the time
zones from tzdata. The build requires Python 3.11, because the frozen modules are its bytecode.
"""

import argparse
import hashlib
import marshal
import os
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from concurrent.futures import ThreadPoolExecutor
from importlib.metadata import version
from importlib.util import find_spec
from pathlib import Path

HERE = Path(__file__).parent
SDK_C = HERE.parent.parent / "c"

# C modules: their files under Modules, and their init functions if those are not named after the file.
MODULES = {
    "atexit": "atexitmodule", "faulthandler": "faulthandler", "posix": "posixmodule", "_signal": "signalmodule",
    "_tracemalloc": "_tracemalloc", "_codecs": "_codecsmodule", "_collections": "_collectionsmodule", "errno": "errnomodule",
    "_io": "_io/_iomodule _io/iobase _io/fileio _io/bytesio _io/bufferedio _io/textio _io/stringio", "itertools": "itertoolsmodule",
    "_sre": "_sre/sre", "_thread": "_threadmodule", "time": "timemodule", "_weakref": "_weakref", "_abc": "_abc",
    "_functools": "_functoolsmodule", "_locale": "_localemodule", "_operator": "_operator", "_stat": "_stat", "_symtable": "symtablemodule",
    "array": "arraymodule", "_bisect": "_bisectmodule", "_contextvars": "_contextvarsmodule", "_csv": "_csv", "_heapq": "_heapqmodule",
    "_json": "_json", "_opcode": "_opcode", "_pickle": "_pickle", "_queue": "_queuemodule", "_random": "",
    "_struct": "_struct", "_typing": "_typingmodule", "_zoneinfo": "_zoneinfo", "math": "mathmodule", "cmath": "cmathmodule",
    "_statistics": "_statisticsmodule", "_datetime": "_datetimemodule", "binascii": "binascii", "unicodedata": "unicodedata",
    "_md5": "md5module", "_sha1": "sha1module", "_sha256": "sha256module", "_sha512": "sha512module", "_sha3": "_sha3/sha3module",
    "_blake2": "_blake2/blake2module _blake2/blake2b_impl _blake2/blake2s_impl", "_decimal": "_decimal/_decimal",
    "zlib": "zlibmodule", "pyexpat": "pyexpat expat/xmlparse expat/xmlrole expat/xmltok", "_elementtree": "_elementtree",
    "_multibytecodec": "cjkcodecs/multibytecodec",
    **{f"_codecs_{name}": f"cjkcodecs/_codecs_{name}" for name in ("cn", "hk", "iso2022", "jp", "kr", "tw")},
}  # fmt: skip
MPDEC = "basearith constants context convolute crt difradix2 fnt fourstep io mpalloc mpdecimal numbertheory sixstep transpose"
ZLIB = "adler32 compress crc32 deflate inffast inflate inftrees trees uncompr zutil"
CORE = "main gcmodule getbuildinfo getpath"
# The files of Python/ to omit: those for other platforms, and frozen.c, which is generated here.
NOT_IN_PYTHON = "dup2 strdup sigcheck frozen frozenmain emscripten_signal emscripten_syscalls"

FLAGS = [
    "-O2",
    "-g0",
    "-DNDEBUG",
    "-fwrapv",
    "-std=c11",
    "-fvisibility=hidden",
    "-w",
    "-D_WASI_EMULATED_SIGNAL",
    "-D_WASI_EMULATED_GETPID",
    "-D_WASI_EMULATED_PROCESS_CLOCKS",
    "-DPy_BUILD_CORE",
    "-DPy_BUILD_CORE_BUILTIN",
]
PER_FILE = {
    "Modules/getpath.c": [
        '-DPYTHONPATH=""',
        '-DPREFIX="/"',
        '-DEXEC_PREFIX="/"',
        '-DVERSION="3.11"',
        '-DVPATH=""',
        '-DPLATLIBDIR="lib"',
    ],
    "Python/getplatform.c": ['-DPLATFORM="wasi"'],
    "Python/sysmodule.c": ['-DABIFLAGS=""'],
    "Modules/timemodule.c": ["-Wno-int-conversion"],  # clocks are addresses in wasi-libc
}

# Python modules.
PACKAGES = """encodings json re collections importlib importlib/resources importlib/metadata logging zoneinfo email email/mime html
xml xml/dom xml/etree xml/parsers xml/sax tomllib unittest"""
PLAIN = """abc codecs io _collections_abc _sitebuiltins genericpath posixpath os stat enum functools keyword operator reprlib types
copyreg _weakrefset weakref datetime decimal _pydecimal numbers fractions math statistics random bisect heapq string struct base64
binascii hashlib hmac dataclasses inspect typing contextlib contextvars copy ast dis opcode token tokenize linecache traceback
textwrap warnings calendar locale _strptime _compat_pickle pickle csv uuid itertools time secrets urllib
urllib.parse ipaddress difflib pprint graphlib _py_abc array queue threading _threading_local sched colorsys unicodedata shlex fnmatch
glob tempfile pathlib ntpath platform __future__ cmath quopri stringprep gettext optparse signal concurrent concurrent.futures
gzip _compression zipfile tarfile shutil pkgutil configparser argparse getopt plistlib mimetypes _markupbase http http.cookies
urllib.error urllib.response sre_compile sre_constants sre_parse uu concurrent.futures._base"""
# Replacements for code that would require files or large modules.
CHANGES = {
    "dataclasses": [("import inspect\n", ""), ("str(inspect.signature(cls)).replace(' -> None', '')", "'(...)'")],  # only a help text
    "email.utils": [("import socket\n", ""), ("socket.getfqdn()", '__import__("socket").getfqdn()')],
    "logging": [("_startTime = time.time()", "_startTime = 0.0")],  # a memory image expires if an import reads the clock
    "random": [
        ("        super().seed(a)\n", "        super().seed(a)\n        __import__('weir._entropy')._entropy.track(self, a)\n"),
        ("        version = state[0]\n", "        version = state[0]\n        __import__('weir._entropy')._entropy.track(self, state)\n"),
    ],
    "xml.sax.saxutils": [(", urllib.request\n", "\n"), ("urllib.request.urlopen", '__import__("urllib.request").request.urlopen')],
    "zoneinfo._tzpath": [("import sysconfig\n", ""), ('sysconfig.get_config_var("TZPATH")', '""')],
    "zoneinfo._common": [
        ("    from importlib import resources\n", "    from io import BytesIO\n    from _weir_zones import ZONES\n"),
        ('resources.files(package_name).joinpath(resource_name).open("rb")', "BytesIO(ZONES[key])"),
        ("except (ImportError, FileNotFoundError, UnicodeEncodeError)", "except KeyError"),
    ],
}
# Outside a handler, a generator reads its seed when it is first used. The host does not clone an instance that has read
# random bytes, and "import random" alone must not have that effect. An index above N marks a generator that has no seed yet.
SEED_IF_PENDING = "    if (self->index > N) random_seed_urandom(self);\n"
RANDOM_CHANGES = [
    ("/* Random methods */\n", "int weir_in_handler(void);\nstatic int random_seed_urandom(RandomObject *self);\n"),
    ("if (random_seed_urandom(self) < 0)", "if (!weir_in_handler()) self->index = N + 1; else if (random_seed_urandom(self) < 0)"),
    ("    if (self->index >= N) {", SEED_IF_PENDING + "    if (self->index >= N) {"),
    ("    state = PyTuple_New(N+1);", SEED_IF_PENDING + "    state = PyTuple_New(N+1);"),
]
BOOTSTRAP = {
    "_frozen_importlib": "importlib/_bootstrap",
    "_frozen_importlib_external": "importlib/_bootstrap_external",
    "zipimport": "zipimport",
}


def debian_source(work: Path, package: str, at: Path) -> Path:
    """Unpacks Debian's source with its patches. It uses its own sources list, so the system is not modified."""
    if at.exists():
        return at
    for name in ("lists/partial", "download"):
        (work / name).mkdir(parents=True, exist_ok=True)
    (work / "sources.list").write_text("deb-src http://deb.debian.org/debian bookworm main\n")
    options = {
        "Dir::Etc::sourcelist": work / "sources.list",
        "Dir::Etc::sourceparts": "-",
        "Dir::State::lists": work / "lists",
        "APT::Sandbox::User": "root",
    }
    apt = ["apt-get", "-q", *(f"-o{k}={v}" for k, v in options.items())]
    subprocess.run([*apt, "update"], check=True, stdout=subprocess.DEVNULL)
    subprocess.run([*apt, "source", "--download-only", package], check=True, cwd=work / "download", stdout=subprocess.DEVNULL)
    draft = at.with_suffix(".draft")
    shutil.rmtree(draft, ignore_errors=True)
    newest = max((work / "download").glob(f"{package}_*.dsc"), key=lambda p: p.stat().st_mtime)
    subprocess.run(["dpkg-source", "--no-check", "-x", newest, draft], check=True, stdout=subprocess.DEVNULL)
    return draft.rename(at)


def zones() -> dict[str, bytes]:
    """Returns all time zones by name, so that they are the same wherever a function runs."""
    found = find_spec("tzdata")
    if not found or not found.origin:
        sys.exit("the time zones are missing: pip install tzdata")
    folder = Path(found.origin).parent / "zoneinfo"
    files = ((path, path.read_bytes()) for path in sorted(folder.rglob("*")) if path.is_file())
    return {path.relative_to(folder).as_posix(): data for path, data in files if data.startswith(b"TZif")}


def patched(path: Path, changes: list[tuple[str, str]]) -> str:
    """Returns the text of a file with the changes applied."""
    text = path.read_text()
    for old, new in changes:
        assert old in text, f"{path} does not contain {old!r}"
        text = text.replace(old, new)
    return text


def freeze(source: Path, made: Path) -> None:
    """Writes the bytecode of all modules to one file, and generates their table in C."""
    found: list[tuple[str, bytes, bool]] = []

    def add(name: str, path: Path, shown: str = "") -> None:
        text = patched(path, CHANGES.get(name, []))
        code = compile(text, f"<{shown or name}>", "exec", dont_inherit=True, optimize=2)
        found.append((name, marshal.dumps(code), path.name == "__init__.py"))

    lib = source / "Lib"
    for name, file in BOOTSTRAP.items():
        add(name, lib / f"{file}.py", "frozen " + file.replace("/", "."))
    for package in PACKAGES.split():
        for path in sorted((lib / package).glob("*.py")):
            name = package.replace("/", ".")
            add(name if path.stem == "__init__" else f"{name}.{path.stem}", path)
    for name in PLAIN.split():
        path = lib / (name.replace(".", "/") + ".py")
        package_path = lib / name.replace(".", "/") / "__init__.py"
        if path.exists() or package_path.exists():
            add(name, path if path.exists() else package_path)
    for path in sorted((HERE.parent / "src" / "weir").glob("*.py")):
        if path.stem not in ("client", "testing", "_harness", "_roundtrip", "_workflow_harness"):
            add("weir" if path.stem == "__init__" else f"weir.{path.stem}", path)
    found.append(("_weir_zones", marshal.dumps(compile(f"ZONES = {zones()!r}", "<zones>", "exec")), False))
    (made / "frozen.bin").write_bytes(b"".join(code for _, code, _ in found))
    lines, at = [], 0
    for name, code, package in found:
        lines.append(f'    {{"{name}", frozen_bytes + {at}, {len(code)}, {int(package)}, 0}},')
        at += len(code)
    end = "    {0, 0, 0, 0, 0}};"
    (made / "frozen.c").write_text(
        "\n".join([
            "#include <Python.h>", "#include <internal/pycore_import.h>",
            "static const unsigned char frozen_bytes[] __attribute__((aligned(16))) = {", '#embed "frozen.bin"', "};",
            "static const struct _frozen bootstrap[] = {", *lines[: len(BOOTSTRAP)], end,
            "static const struct _frozen library[] = {", *lines[len(BOOTSTRAP) :], end,
            "static const struct _frozen none[] = {", end,
            "static const struct _module_alias aliases[] = {{0, 0}};",
            "const struct _frozen *_PyImport_FrozenBootstrap = bootstrap, *_PyImport_FrozenStdlib = none, *_PyImport_FrozenTest = none;",
            "const struct _module_alias *_PyImport_FrozenAliases = aliases;",
            "const struct _frozen *PyImport_FrozenModules = library;",
            "int _Py_Deepfreeze_Init(void) { return 0; }", "void _Py_Deepfreeze_Fini(void) {}", "",
        ])
    )  # fmt: skip
    getpath = marshal.dumps(compile((source / "Modules/getpath.py").read_bytes(), "<frozen getpath>", "exec", dont_inherit=True))
    (made / "Python/frozen_modules").mkdir(parents=True, exist_ok=True)
    (made / "Objects").mkdir(exist_ok=True)
    (made / "Python/frozen_modules/getpath.h").write_text(f"const unsigned char _Py_M__getpath[] = {{{','.join(map(str, getpath))}}};\n")


def config(made: Path) -> None:
    """Generates the C table of modules."""
    builtin = {
        "marshal": "PyMarshal_Init",
        "_imp": "PyInit__imp",
        "_ast": "PyInit__ast",
        "_tokenize": "PyInit__tokenize",
        "gc": "PyInit_gc",
        "_warnings": "_PyWarnings_Init",
        "_string": "PyInit__string",
    }
    inits = {**{name: f"PyInit_{name}" for name in MODULES}, **builtin}
    (made / "config.c").write_text(
        '#include "Python.h"\n'
        + "".join(f"extern PyObject *{init}(void);\n" for init in inits.values())
        + "struct _inittab _PyImport_Inittab[] = {\n"
        + "".join(f'    {{"{name}", {init}}},\n' for name, init in inits.items())
        + '    {"builtins", NULL}, {"sys", NULL}, {0, 0}};\n'
    )


def compiler() -> list[str]:
    try:
        import ziglang
    except ImportError:
        sys.exit("the compiler is missing: pip install ziglang")
    return [os.path.join(os.path.dirname(ziglang.__file__), "zig"), "cc", "-target", "wasm32-wasi"]


def main() -> None:
    options = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    options.add_argument("out", type=Path, help="the output file")
    options.add_argument("--source", type=Path, help="CPython 3.11's source; default: Debian's")
    options.add_argument("--zlib", type=Path, help="zlib's source; default: Debian's")
    options.add_argument("--work", type=Path, help="the directory that caches intermediate files")
    o = options.parse_args()
    if sys.version_info[:2] != (3, 11):
        sys.exit(f"this is Python {sys.version.split()[0]}; run it with 3.11, whose bytecode it freezes")
    work = (o.work or Path(tempfile.mkdtemp())).absolute()
    made = work / "made"
    made.mkdir(parents=True, exist_ok=True)
    source = o.source.absolute() if o.source else debian_source(work, "python3.11", work / "source")
    zlib = o.zlib.absolute() if o.zlib else debian_source(work, "zlib", work / "zlib")
    freeze(source, made)
    config(made)
    (made / "random.c").write_text(patched(source / "Modules/_randommodule.c", RANDOM_CHANGES))

    cc = compiler()
    include = [f"-I{p}" for p in (made / "Objects", HERE, source / "Include", source / "Include/internal", source / "Python")]
    excluded = NOT_IN_PYTHON.split()
    files = [p.relative_to(source) for folder in ("Parser", "Objects") for p in sorted((source / folder).glob("*.c"))]
    files += [
        p.relative_to(source)
        for p in sorted((source / "Python").glob("*.c"))
        if p.stem not in excluded and not p.stem.startswith("dynload_")
    ]
    files += [Path(f"Modules/{f}.c") for all in [CORE, *MODULES.values()] for f in all.split()]
    files += [Path(f"Modules/_decimal/libmpdec/{f}.c") for f in MPDEC.split()]
    files += [zlib / f"{f}.c" for f in ZLIB.split()]

    # Objects are rebuilt if the flags, the compiler or the source change.
    same = repr((FLAGS, PER_FILE, cc, (HERE / "pyconfig.h").read_bytes(), str(source), version("ziglang")))
    objects_of_these = made / hashlib.sha256(same.encode()).hexdigest()[:16]
    objects_of_these.mkdir(exist_ok=True)

    def build(file: Path) -> Path:
        out = objects_of_these / f"{file.parent.name}_{file.stem}.o"
        if out.exists() and o.work:
            return out
        flags = [*FLAGS, *PER_FILE.get(str(file), [])]
        if "_decimal" in str(file):
            flags += [f"-I{source}/Modules/_decimal/libmpdec", "-DCONFIG_32=1", "-DANSI=1"]
        if "_io" in str(file):
            flags += [f"-I{source}/Modules/_io"]
        if "expat" in str(file) or "_elementtree" in str(file):
            flags += [f"-I{source}/Modules/expat", "-DXML_POOR_ENTROPY"]  # the sandbox is deterministic
        if file.stem == "zlibmodule":
            flags += [f"-I{zlib}"]
        draft = out.with_suffix(".draft")
        subprocess.run([*cc, *flags, *include, "-c", source / file, "-o", draft], check=True)
        draft.rename(out)
        return out

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        objects = list(pool.map(build, files))
    o.out.parent.mkdir(parents=True, exist_ok=True)
    own = [made / "config.c", made / "frozen.c", made / "random.c", HERE / "bridge.c"]
    link = ["-mexec-model=reactor", "-Wl,-z,stack-size=2097152", "-Wl,--strip-debug", "-Wl,--gc-sections"]
    emulated = [f"-lwasi-emulated-{name}" for name in ("signal", "getpid", "process-clocks")]
    subprocess.run(
        [*cc, *FLAGS, "-std=gnu2x", *include, f"-I{SDK_C}", f"-I{source}/Modules", *link, "-o", o.out, *own, *objects, *emulated, "-lm"],
        check=True,
    )
    print(f"{o.out}: {o.out.stat().st_size / 1e6:.1f} MB, Python {sysconfig.get_python_version()}")
    if not o.work:
        shutil.rmtree(work)


if __name__ == "__main__":
    main()
