"""Builds the interpreter that all Python functions share: one WebAssembly module with CPython for WASI, Weir's
own part, and the standard library modules that work in a sandbox.

platform/tools/runtimes downloads the sources and the compiler, and runs this script, both for `weir runtime install`
and for releases. It must run on the Python version that it builds, because the frozen modules are its bytecode.
"""

import argparse
import hashlib
import marshal
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

VERSION = "3.13"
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
    "_json": "_json", "_opcode": "_opcode", "_pickle": "_pickle", "_queue": "_queuemodule", "_random": "_randommodule",
    "_struct": "_struct", "_typing": "_typingmodule", "_zoneinfo": "_zoneinfo", "math": "mathmodule", "cmath": "cmathmodule",
    "_statistics": "_statisticsmodule", "_datetime": "_datetimemodule", "binascii": "binascii", "unicodedata": "unicodedata",
    "_md5": "md5module _hacl/Hacl_Hash_MD5", "_sha1": "sha1module _hacl/Hacl_Hash_SHA1", "_sha2": "sha2module _hacl/Hacl_Hash_SHA2",
    "_sha3": "sha3module _hacl/Hacl_Hash_SHA3",
    "_blake2": "_blake2/blake2module _blake2/blake2b_impl _blake2/blake2s_impl", "_decimal": "_decimal/_decimal",
    "zlib": "zlibmodule", "pyexpat": "pyexpat expat/xmlparse expat/xmlrole expat/xmltok", "_elementtree": "_elementtree",
    "_multibytecodec": "cjkcodecs/multibytecodec",
    **{f"_codecs_{name}": f"cjkcodecs/_codecs_{name}" for name in ("cn", "hk", "iso2022", "jp", "kr", "tw")},
}  # fmt: skip
MPDEC = "basearith constants context convolute crt difradix2 fnt fourstep io mpalloc mpdecimal numbertheory sixstep transpose"
ZLIB = "adler32 compress crc32 deflate inffast inflate inftrees trees uncompr zutil"
CORE = "main gcmodule getbuildinfo getpath"
# The files of Python/ to omit: those for other platforms or configurations, inputs of generators, and frozen.c, which is generated here.
NOT_IN_PYTHON = """dup2 dynload_hpux dynload_shlib dynload_stub dynload_win emscripten_signal emscripten_trampoline brc gc_free_threading
jit optimizer_analysis optimizer_symbols perf_jit_trampoline bytecodes optimizer_bytecodes frozen frozenmain"""
# Files that rarely run for a row. They are optimized for size, because wazero compiles the whole module before it starts a function.
COLD = """Parser/ Python/Python- Python/a Python/compile Python/crossinterp Python/fileutils Python/flowgraph Python/import Python/init
Python/instru Python/interpconfig Python/legacy_tracing Python/preconfig Python/pylifecycle Python/pythonrun Python/symtable
Python/sysmodule Python/trace Objects/codeobject Objects/exceptions Objects/frameobject Objects/typevarobject Modules/_io/ Modules/_thread
Modules/_tracemalloc Modules/cjkcodecs/ Modules/faulthandler Modules/getpath Modules/posixmodule Modules/signalmodule"""

FLAGS = [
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
        f'-DVERSION="{VERSION}"',
        '-DVPATH=""',
        '-DPLATLIBDIR="lib"',
        '-DPYTHONFRAMEWORK=""',
    ],
    "Modules/getbuildinfo.c": ['-DDATE="Jan  1 1970"', '-DTIME="00:00:00"'],  # the build is reproducible
    "Python/getplatform.c": ['-DPLATFORM="wasi"'],
    "Python/sysmodule.c": ['-DABIFLAGS=""'],
    "Modules/timemodule.c": ["-Wno-int-conversion"],  # clocks are addresses in wasi-libc
}

# Python modules.
PACKAGES = """encodings json re collections importlib importlib/resources importlib/metadata logging zoneinfo email email/mime html
xml xml/dom xml/etree xml/parsers xml/sax tomllib unittest pathlib zipfile zipfile/_path"""
PLAIN = """abc codecs io _collections_abc _sitebuiltins genericpath posixpath os stat enum functools keyword operator reprlib types
copyreg _weakrefset weakref datetime decimal _pydecimal numbers fractions math statistics random bisect heapq string struct base64
binascii hashlib hmac dataclasses inspect typing contextlib contextvars copy ast dis opcode token tokenize linecache traceback
textwrap warnings calendar locale _strptime _compat_pickle pickle csv uuid itertools time secrets urllib
urllib.parse ipaddress difflib pprint graphlib _py_abc array queue threading _threading_local sched colorsys unicodedata shlex fnmatch
glob tempfile ntpath platform __future__ cmath quopri stringprep gettext optparse signal concurrent concurrent.futures
gzip _compression tarfile shutil pkgutil configparser argparse getopt plistlib mimetypes _markupbase http http.cookies
urllib.error urllib.response sre_compile sre_constants sre_parse concurrent.futures._base _colorize _opcode_metadata _pylong"""
# Skips two regular expressions and two calls if a document has no white space around it.
JSON_SHORTCUT = """\
        if s[:1] > " " and s[-1] > " ":
            try:
                value, end = _default_decoder.scan_once(s, 0)
                if end == len(s):
                    return value
            except StopIteration:
                pass
"""
# Replacements for code that would require files or large modules, or is slow.
CHANGES = {
    "dataclasses": [
        ("import inspect\n", ""),
        ("inspect.get_annotations(cls)", "dict(cls.__dict__.get('__annotations__') or {})"),
        ("str(inspect.signature(cls)).replace(' -> None', '')", "'(...)'"),  # only a help text
        ("member = inspect.unwrap(member)", "while hasattr(member, '__wrapped__'): member = member.__wrapped__"),
    ],
    "email.utils": [("    import socket\n", ""), ("socket.getfqdn()", '__import__("socket").getfqdn()')],
    "json": [("        return _default_decoder.decode(s)\n", JSON_SHORTCUT + "        return _default_decoder.decode(s)\n")],
    "logging": [("_startTime = time.time_ns()", "_startTime = 0")],  # a memory image expires if an import reads the clock
    "random": [
        ("        super().seed(a)\n", "        super().seed(a)\n        __import__('weir._entropy')._entropy.track(self, a)\n"),
        ("        version = state[0]\n", "        version = state[0]\n        __import__('weir._entropy')._entropy.track(self, state)\n"),
    ],
    "types": [("import _socket\n", "import _datetime\n"), ("_socket.CAPI", "_datetime.datetime_CAPI")],  # for typing_extensions
    "xml.sax.saxutils": [(", urllib.request\n", "\n"), ("urllib.request.urlopen", '__import__("urllib.request").request.urlopen')],
    "zoneinfo._tzpath": [
        ("import sysconfig\n", ""),
        ('sysconfig.get_config_var("TZPATH")', '""'),
        ("    from importlib import resources\n", "    from _weir_zones import ZONES\n    return set(ZONES)\n"),
    ],
    "zoneinfo._common": [
        ("    from importlib import resources\n", "    from io import BytesIO\n    from _weir_zones import ZONES\n"),
        ("path = resources.files(package_name).joinpath(resource_name)", "return BytesIO(ZONES[key])"),
        ("except (ImportError, FileNotFoundError, UnicodeEncodeError, IsADirectoryError)", "except KeyError"),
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
# See charsets.h. The sandbox has no signals to check for.
SRE_CHANGES = [
    (
        "while (ptr < end && SRE(charset)(state, pattern + 2, *ptr))",
        "for (unsigned char *table = charset_table(pattern + 2); ptr < end && CHARSET_CONTAINS(table, pattern + 2, *ptr);)",
    ),
    (
        "while (ptr < end && !SRE(charset)(state, charset, *ptr))",
        "for (unsigned char *table = charset_table(charset); ptr < end && !CHARSET_CONTAINS(table, charset, *ptr);)",
    ),
    ("while (status == 0 && ptr < end) {\n", "while (status == 0 && (ptr = AFTER_FAILED_RUN(pattern, ptr, end)) < end) {\n"),
    ("(0 == (++sigcount & 0xfff))", "0"),
]
# A call costs more in wazero than the allocator's usual case, so that case makes no further call. Allocators cannot be replaced.
ALLOCATOR_CHANGES = [
    ("return interp->obmalloc;", "return &obmalloc_state_main;"),
    ("void *\n_PyObject_Malloc(", "__attribute__((always_inline)) void *\n_PyObject_Malloc("),
    ("void\n_PyObject_Free(", "__attribute__((always_inline)) void\n_PyObject_Free("),
    *((f"{domain}.malloc({domain}.ctx,", "_PyObject_Malloc(NULL,") for domain in ("_PyMem", "_PyObject")),
    *((f"{domain}.free({domain}.ctx,", "_PyObject_Free(NULL,") for domain in ("_PyMem", "_PyObject")),
    *((f"\n{name}(", f" __attribute__((noinline))\n{name}(") for name in ("allocate_from_new_pool", "insert_to_freepool")),
]
C_CHANGES = {
    "Objects/obmalloc.c": ALLOCATOR_CHANGES,
    "Modules/_sre/sre_lib.h": SRE_CHANGES,
    "Modules/_sre/sre.c": [
        ('#include "sre.h"', '#include "sre.h"\n#include "charsets.h"\n'),
        ("    (void)pattern_clear(self);\n", "    (void)pattern_clear(self);\n    charsets_forget();\n"),
    ],
    "Modules/_randommodule.c": RANDOM_CHANGES,
    # wazero gives the evaluation loop a frame of 11 KiB. RecursionError must be raised before the host's limit of 4 MiB is reached.
    "Python/ceval.c": [("#define PY_EVAL_C_STACK_UNITS 2", "#define PY_EVAL_C_STACK_UNITS 10")],
    "Python/fileutils.c": [("(defined(__wasm__) && !defined(__wasi__))", "1")],  # finds standard output without fstat, which the host lacks
    # A specialized call of a class would run __init__ instead of construct in value.h.
    "Python/specialize.c": [
        ("if (tp->tp_new == PyBaseObject_Type.tp_new", "if (!tp->tp_vectorcall && tp->tp_new == PyBaseObject_Type.tp_new")
    ],
}
BOOTSTRAP = {
    "_frozen_importlib": "importlib/_bootstrap",
    "_frozen_importlib_external": "importlib/_bootstrap_external",
    "zipimport": "zipimport",
}


def zones(tzdata: Path) -> dict[str, bytes]:
    """Returns all time zones by name, so that they are the same wherever a function runs."""
    folder = tzdata / "zoneinfo"
    files = ((path, path.read_bytes()) for path in sorted(folder.rglob("*")) if path.is_file())
    return {path.relative_to(folder).as_posix(): data for path, data in files if data.startswith(b"TZif")}


def patched(path: Path, changes: list[tuple[str, str]]) -> str:
    """Returns the text of a file with the changes applied."""
    text = path.read_text()
    for old, new in changes:
        assert old in text, f"{path} does not contain {old!r}"
        text = text.replace(old, new)
    return text


def freeze(source: Path, tzdata: Path, made: Path) -> None:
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
            if path.stem != "__main__":
                add(name if path.stem == "__init__" else f"{name}.{path.stem}", path)
    for name in PLAIN.split():
        path = lib / (name.replace(".", "/") + ".py")
        package_path = lib / name.replace(".", "/") / "__init__.py"
        if path.exists() or package_path.exists():
            add(name, path if path.exists() else package_path)
    for path in sorted((HERE.parent / "src" / "weir").glob("*.py")):
        if path.stem not in ("client", "testing", "_harness", "_replay_harness", "_roundtrip", "_workflow_harness"):
            add("weir" if path.stem == "__init__" else f"weir.{path.stem}", path)
    found.append(("_weir_zones", marshal.dumps(compile(f"ZONES = {zones(tzdata)!r}", "<zones>", "exec")), False))
    (made / "frozen.bin").write_bytes(b"".join(code for _, code, _ in found))
    lines, at = [], 0
    for name, code, package in found:
        lines.append(f'    {{"{name}", frozen_bytes + {at}, {len(code)}, {int(package)}}},')
        at += len(code)
    end = "    {0, 0, 0, 0}};"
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
            "const struct _frozen *PyImport_FrozenModules = library;", "",
        ])
    )  # fmt: skip
    getpath = marshal.dumps(compile((source / "Modules/getpath.py").read_bytes(), "<frozen getpath>", "exec", dont_inherit=True))
    (made / "Python/frozen_modules").mkdir(parents=True, exist_ok=True)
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


def c_files(source: Path) -> list[str]:
    """Returns CPython's files to compile, relative to its source."""
    omitted = {f"Python/{name}.c" for name in NOT_IN_PYTHON.split()}
    patterns = ("Parser/**/*.c", "Objects/*.c", "Python/*.c")
    files = sorted({path.relative_to(source).as_posix() for pattern in patterns for path in source.glob(pattern)} - omitted)
    files += [f"Modules/{name}.c" for names in [CORE, *MODULES.values()] for name in names.split()]
    return files + [f"Modules/_decimal/libmpdec/{name}.c" for name in MPDEC.split()]


def licenses(source: Path, zlib: Path) -> str:
    """Returns the licenses of the code that the module contains."""
    hacl = (source / "Modules/_hacl/Hacl_Hash_SHA2.c").read_text().partition("*/")[0] + "*/\n"
    files = (source / "LICENSE", source / "Doc/license.rst", source / "Modules/expat/COPYING", zlib / "LICENSE")
    return "\n".join([*(path.read_text() for path in files), hacl])


def main() -> None:
    options = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    options.add_argument("out", type=Path, help="the output file")
    options.add_argument("--source", type=Path, required=True, help="CPython's source")
    options.add_argument("--zlib", type=Path, required=True, help="zlib's source")
    options.add_argument("--tzdata", type=Path, required=True, help="the Python package tzdata")
    options.add_argument("--zig", type=Path, required=True, help="the compiler")
    options.add_argument("--work", type=Path, required=True, help="the directory that caches intermediate files")
    o = options.parse_args()
    if not sys.version.startswith(VERSION + "."):
        sys.exit(f"this is Python {sys.version.split()[0]}; run it with {VERSION}, whose bytecode it freezes")
    source, zlib, made = o.source.absolute(), o.zlib.absolute(), o.work.absolute()
    made.mkdir(parents=True, exist_ok=True)
    freeze(source, o.tzdata, made)
    config(made)
    (made / "LICENSE").write_text(licenses(source, zlib))

    folders = "Include Include/internal Python Modules Modules/_decimal/libmpdec Modules/_hacl/include Modules/expat"
    cc = [str(o.zig), "cc", "-target", "wasm32-wasi", *FLAGS]
    cc += [f"-I{path}" for path in (made, HERE, *(source / folder for folder in folders.split()), zlib)]
    cc += [f"-ffile-prefix-map={path}=." for path in (made, HERE.parents[1], source, zlib)]
    for file, changes in C_CHANGES.items():
        (made / Path(file).name).write_text(patched(source / file, changes))

    def build(root: Path, file: str) -> Path:
        path = made / Path(file).name if file in C_CHANGES else root / file
        headers = [HERE / "pyconfig.h", *((HERE / "charsets.h", made / "sre_lib.h") if path.stem == "sre" else ())]
        command = [*cc, "-Os" if file.startswith(tuple(COLD.split())) else "-O2", *PER_FILE.get(file, [])]
        if file.startswith("Modules/_decimal/"):
            command += ["-DCONFIG_32=1", "-DANSI=1"]
        if file in C_CHANGES:
            command += [f"-I{(root / file).parent}"]
        texts = [text.read_bytes() for text in (path, *headers)]
        inputs = repr((command, texts)).replace(str(made.parent), "")  # the rest of the paths contains the packages' checksums
        digest = hashlib.sha256(inputs.encode()).hexdigest()
        out = made / f"{path.stem}-{digest[:16]}.o"
        if out.exists():
            return out
        draft = out.with_suffix(".draft")
        subprocess.run([*command, "-c", path, "-o", draft], check=True)
        return draft.rename(out)

    files = [(source, file) for file in c_files(source)] + [(zlib, f"{name}.c") for name in ZLIB.split()]
    with ThreadPoolExecutor(os.process_cpu_count()) as pool:
        jobs = [pool.submit(build, *file) for file in files]
        for done, job in enumerate(as_completed(jobs), 1):
            if job.exception():
                pool.shutdown(cancel_futures=True)
                job.result()
            if done % 20 == 0 or done == len(jobs):
                print(f"progress: compiled {done} of {len(jobs)} files", flush=True)
    print("progress: linking", flush=True)
    own = [made / "bridge.o", made / "config.c", made / "frozen.c"]  # as an object, the bridge takes precedence over the C library
    subprocess.run([*cc, "-O2", "-std=gnu2x", f"-I{SDK_C}", "-c", HERE / "bridge.c", "-o", own[0]], check=True)
    link = ["-mexec-model=reactor", "-Wl,-z,stack-size=2097152", "-Wl,--strip-debug", "-Wl,--gc-sections"]
    libraries = [*(f"-lwasi-emulated-{name}" for name in ("signal", "getpid", "process-clocks")), "-lm"]
    objects = [job.result() for job in jobs]
    subprocess.run([*cc, "-O2", "-std=gnu2x", *link, "-o", o.out, *own, *objects, *libraries], check=True)


if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError as e:
        sys.exit(e.returncode)  # the compiler has printed the reason
