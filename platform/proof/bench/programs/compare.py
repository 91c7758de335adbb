"""Compares ordinary functions in `weir run` with the same logic in a plain program.

The plain programs of Rust and Go also run on wazero alone, TypeScript's without Node.js's compilers, and Python's in PyFlink.
The programs are in testdata. The exit status is 1 if their outputs differ. docs/internals/benchmarks.md describes the method.
"""

import argparse
import contextlib
import itertools
import json
import os
import random
import shutil
import subprocess
import sys
from pathlib import Path

import inputs
import measure

HERE = Path(__file__).parent.absolute()
# The records of the large input, the commands that build a project, its module, and the plain program.
LANGUAGES = {
    "rust": (400_000, "cargo add -q base64 regex serde_json sha2 url serde -F serde/derive; ./build.sh; cargo build -q --release --example native", "functions.wasm", ["target/release/examples/native"]),
    "go": (150_000, "./build.sh; go build -o native.bin ./native", "functions.wasm", ["./native.bin"]),
    "python": (100_000, "", "functions.py", [sys.executable, "native.py"]),
    "typescript": (100_000, "", "functions.ts", ["node", "native.ts"]),
}  # fmt: skip
# The command that builds the plain program for WASI, and its module.
WASI = {
    "rust": ("cargo build -q --release --example native --target wasm32-wasip1", "target/wasm32-wasip1/release/examples/native.wasm"),
    "go": ("GOOS=wasip1 GOARCH=wasm go build -o native.wasm ./native", "native.wasm"),
}
INTERPRETED = ["node", "--no-turbofan", "--no-maglev", "--no-sparkplug", "--regexp-interpret-all", "native.ts"]
PIPELINE = """pipeline: {0}
module: {1}
sources: {{in: {{topic: {0}, format: json, {2}}}}}
operators: {{f: {{function: {0}, input: in}}}}
sinks: {{out: {{topic: results, input: f, format: json}}}}
"""


def build(weir: str, language: str) -> Path:
    """Returns a project from `weir init` that contains the programs."""
    project = Path(language, "functions")
    if not project.exists():
        subprocess.run([weir, "init", "-q", "--lang", language, project], check=True)
        for unused in ("main_test.go", "test_*.py", "*.test.ts"):
            for path in project.glob(unused):
                path.unlink()
    shutil.copytree(HERE / "testdata" / language, project, dirs_exist_ok=True)
    subprocess.run(["sh", "-ec", LANGUAGES[language][1]], cwd=project, check=True)
    if language in WASI:
        subprocess.run(["sh", "-ec", WASI[language][0]], cwd=project, check=True)
        subprocess.run(["go", "build", "-o", project.absolute() / "wazero.bin", "./wazero"], cwd=HERE, check=True)
    return project


def records(program: str, count: int) -> Path:
    path = Path(f"{program}-{count}.jsonl").absolute()
    if not path.exists():
        path.write_text("".join(inputs.compact(r) + "\n" for r in itertools.islice(inputs.PROGRAMS[program][0](random.Random(1)), count)))
    return path


def results(name: str) -> list[list[object]]:
    return sorted(list(json.loads(line).values()) for line in measure.output_of(name).read_text().splitlines())


def compare(args: argparse.Namespace, language: str, project: Path, program: str) -> bool:
    count, _, module, plain = LANGUAGES[language]
    count = int(count * args.scale * (3 if program == "sessions" else 1))
    tiny, small, large = (records(program, n) for n in (10, count // 10, count))
    commands: dict[str, measure.Command] = {
        "weir": lambda source, target: [args.weir, "run", "-q", f"{program}.yaml", "--input", source, "--output", target],
        "plain": lambda source, target: [*plain, program, source, target],
    }
    if language in WASI:
        commands["wazero"] = lambda source, target: ["./wazero.bin", WASI[language][1], program, source, target]
    if language == "typescript":
        commands["interpreted"] = lambda source, target: [*INTERPRETED, program, source, target]
    if language == "python" and args.pyflink:
        commands["pyflink"] = lambda source, target: [args.pyflink, HERE / "flinkpeer.py", program, source, target]
    with contextlib.chdir(project):
        Path(f"{program}.yaml").write_text(PIPELINE.format(program, module, inputs.PROGRAMS[program][1]))
        for name in commands.keys() & {"weir", "wazero"}:  # fills the compilation caches
            measure.cpu_seconds(commands[name](tiny, measure.output_of(name)))
        measure.compare(f"{language} {program}", commands, small, large, args.rounds)
        different = [name for name in commands if results(name) != results("plain")]
    if different:
        print(f"{language} {program}: the outputs of {different} differ from the plain program's")
    return not different


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("weir", nargs="?", default="bin/weir", type=os.path.abspath)
    parser.add_argument("--languages", default=",".join(LANGUAGES), help="default: %(default)s")
    parser.add_argument("--programs", default=",".join(inputs.PROGRAMS), help="default: %(default)s")
    parser.add_argument("--pyflink", type=os.path.abspath, help="a Python that has apache-flink")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--scale", type=float, default=1, help="multiplies the number of records")
    parser.add_argument("--data", type=Path, default=Path("bin/programs"), help="the directory for inputs and projects")
    args = parser.parse_args()
    args.data.mkdir(parents=True, exist_ok=True)
    os.chdir(args.data)
    projects = {language: build(args.weir, language) for language in args.languages.split(",")}
    equal = [compare(args, language, project, program) for language, project in projects.items() for program in args.programs.split(",")]
    sys.exit(0 if all(equal) else 1)


if __name__ == "__main__":
    main()
