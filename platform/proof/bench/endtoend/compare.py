"""Measures the CPU time per record of JSON in a topic, through SQL, to JSON in a topic, exactly once.

Each case runs on a small and a large input, and the result is the difference, so that startup costs cancel out. Weir's
figure is the CPU time of the whole server, including the embedded NATS. The peer is single-threaded DuckDB, from file to
file. In the Kafka cases, the peer is Flink, and the broker's CPU time is excluded.
The exit status is 1 if the outputs differ. Requires Linux. docs/internals/benchmarks.md describes the method.
"""

import argparse
import contextlib
import itertools
import json
import os
import pathlib
import random
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping

import duckdb
import kafkapeer

Summary = tuple[int, int]  # the row count and a checksum

BIDS = """auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, extra STRING, ts BIGINT,
  t AS TO_TIMESTAMP_LTZ(ts, 3), WATERMARK FOR t AS t - INTERVAL '4' SECOND"""
PROJECTION = "SELECT auction, bidder, price * 0.908E0 AS euro, url FROM bids WHERE channel <> 'Baidu'"
# The output columns, Weir's query and DuckDB's query. Outputs are compared by their count and sum of auction.
QUERIES = {
    "projection": ("auction BIGINT, bidder BIGINT, euro DOUBLE, url STRING", PROJECTION, PROJECTION),
    "window": (
        "auction BIGINT, closed TIMESTAMP(3), bids BIGINT, highest BIGINT",
        """SELECT auction, window_end, COUNT(*), MAX(price)
           FROM TABLE(TUMBLE(TABLE bids, DESCRIPTOR(t), INTERVAL '10' SECOND)) GROUP BY auction, window_start, window_end""",
        "SELECT auction, ts // 10000 AS closed, COUNT(*) AS bids, MAX(price) AS highest FROM bids GROUP BY ALL",
    ),
}
# The query, who fills the input topic, and the layout of the output topic.
CASES = {
    "projection": ("projection", "weir", "frames"),
    "window": ("window", "weir", "frames"),
    "plain-in": ("projection", "plain", "frames"),
    "plain-in-out": ("projection", "plain", "records"),
    "kafka-projection": ("projection", "kafka", ""),
    "kafka-window": ("window", "kafka", ""),
}
# Multiples of --records. Plain clients publish slowly, and the rounds of the projection vary the most.
SCALES = {"plain-in": 1 / 8, "plain-in-out": 1 / 8, "projection": 2}
TRICKLE_RATE = 1000
# The settings of the trickle cases.
TRICKLES = {"trickle": "", "trickle-1s": "SET 'execution.checkpointing.interval' = '1s';\n"}


def bids(directory: pathlib.Path, count: int) -> pathlib.Path:
    """Returns a file of Nexmark-like bids of about 215 bytes, which it writes unless an earlier run has."""
    path = directory / f"bids-{count}.jsonl"
    if path.exists():
        return path
    rng = random.Random(1)
    with open(path.with_suffix(".tmp"), "w") as out:
        for i in range(count):
            out.write(
                f'{{"auction":{i // 200 + rng.randrange(500)},"bidder":{rng.randrange(10**5)},"price":{rng.randrange(10**7)},'
                f'"channel":"{rng.choice(("Google", "Facebook", "Baidu", "Apple"))}",'
                f'"url":"https://example.com/{rng.getrandbits(60):x}/item.htm?query=1",'
                f'"extra":"{rng.getrandbits(240):x}","ts":{1_700_000_000_000 + i // 10}}}\n'
            )
    return path.with_suffix(".tmp").rename(path)


def sql_script(query: str, source_options: str, sink_options: str) -> str:
    columns, select, _ = QUERIES[query]
    return f"CREATE TABLE bids ({BIDS}) WITH ({source_options});\nCREATE TABLE results ({columns}) WITH ({sink_options});\nINSERT INTO results {select};\n"


def topic_options(topic: str) -> str:
    return f"'connector' = 'topic', 'format' = 'json', 'topic' = '{topic}'"


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


class PlainClient(contextlib.AbstractContextManager):
    """A NATS client that publishes one record per message."""

    def __init__(self, port: int, keys: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.replies = self.socket.makefile("rb")
        self.replies.readline()
        self.socket.sendall(b'CONNECT {"verbose":false}\r\nSUB acks 1\r\n')
        self.keys = itertools.cycle(range(keys))

    def __exit__(self, *_: object) -> None:
        self.replies.close()
        self.socket.close()

    def publish(self, topic: str, lines: list[bytes]) -> None:
        """Publishes lines and waits until they are stored."""
        messages = (b"PUB %s.k%d acks %d\r\n%s\r\n" % (topic.encode(), next(self.keys), len(line) - 1, line[:-1]) for line in lines)
        self.socket.sendall(b"".join(messages))
        pending = len(lines)
        while pending:
            reply = self.replies.readline()
            if not reply or b'"error"' in reply:
                sys.exit(f"publish to {topic}: {reply!r}")
            if reply.startswith(b"PING"):
                self.socket.sendall(b"PONG\r\n")
            pending -= reply.startswith(b"{")


class Server(contextlib.AbstractContextManager):
    """A Weir server with default settings on an empty directory."""

    def __init__(self, program: str, args: argparse.Namespace) -> None:
        self.program, self.args, self.names = program, args, itertools.count()
        self.inputs: dict[tuple[pathlib.Path, str], str] = {}
        self.directory = tempfile.TemporaryDirectory(dir=args.data)
        http, self.nats = free_ports(2)
        self.env = {**os.environ, "WEIR_SERVER": f"http://127.0.0.1:{http}"}
        flags = ["--data-dir", f"{self.directory.name}/data", "--listen", f"127.0.0.1:{http}", "--nats-listen", f"127.0.0.1:{self.nats}"]
        self.process = subprocess.Popen([program, "server", *flags], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        assert self.process.stdout is not None
        self.process.stdout.readline()

    def __exit__(self, *_: object) -> None:
        self.process.terminate()
        self.process.wait()
        self.directory.cleanup()

    def weir(self, *args: object) -> str:
        done = subprocess.run([self.program, *map(str, args)], env=self.env, capture_output=True, text=True)
        if done.returncode:
            sys.exit(f"weir {args[0]} {args[1]}: {done.stderr}")
        return done.stdout

    def cpu(self) -> float:
        fields = pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def topic(self, layout: str = "frames") -> str:
        name = f"t{next(self.names)}"
        self.weir("topic", "create", name, "--partitions", self.args.partitions, "--layout", layout)
        return name

    def input(self, path: pathlib.Path, client: str) -> str:
        """Returns a topic with the records of a file."""
        if (path, client) not in self.inputs:
            topic = self.inputs[path, client] = self.topic()
            if client == "weir":
                self.weir("topic", "publish", topic, "--file", path)
            else:
                with PlainClient(self.nats, self.args.keys) as plain, open(path, "rb") as lines:
                    while some := list(itertools.islice(lines, 1000)):
                        plain.publish(topic, some)
        return self.inputs[path, client]

    def apply(self, name: str, script: str) -> None:
        path = pathlib.Path(self.directory.name, f"{name}.sql")
        path.write_text(script)
        self.weir("pipeline", "apply", path)

    def finish(self, name: str, script: str) -> float:
        """Runs a pipeline with bounded input, and returns its CPU time."""
        start = self.cpu()
        self.apply(name, script)
        while "finished" not in (status := self.weir("pipeline", "status", name))[:200]:
            if "failed" in status[:200]:
                sys.exit(status)
            time.sleep(0.5)
        return self.cpu() - start

    def run(self, case: str, path: pathlib.Path, verify: bool) -> tuple[float, Summary | None]:
        """Returns the CPU time of a case, and the summary of its output if verify is set."""
        query, client, layout = CASES[case]
        source, sink = self.input(path, client), self.topic(layout)
        seconds = self.finish(sink, sql_script(query, topic_options(source) + ", 'scan.bounded.mode' = 'latest-offset'", topic_options(sink)))
        output = summary(self.weir("topic", "read", sink, "--from", "start", "--until-end").splitlines()) if verify else None
        for kind in ("pipeline", "topic"):  # as with DuckDB's file, so that the page cache does not grow from round to round
            self.weir(kind, "delete", sink, "--yes")
        return seconds, output

    def trickle(self, case: str, path: pathlib.Path, seconds: int) -> float:
        """Returns the share of a CPU that a trickle of single messages takes, after two seconds of warm-up."""
        source, sink = self.topic(), self.topic("records")
        self.apply(sink, TRICKLES[case] + sql_script("projection", topic_options(source), topic_options(sink)))
        with PlainClient(self.nats, self.args.keys) as plain, open(path, "rb") as lines:
            start = time.monotonic()
            for i, line in enumerate(itertools.islice(itertools.cycle(lines), (2 + seconds) * TRICKLE_RATE)):
                if i == 2 * TRICKLE_RATE:
                    cpu, warm = self.cpu(), time.monotonic()
                time.sleep(max(0, start + i / TRICKLE_RATE - time.monotonic()))
                plain.publish(source, [line])
        share = (self.cpu() - cpu) / (time.monotonic() - warm)
        self.weir("pipeline", "stop", sink)
        return share


class DuckDB:
    def __init__(self, args: argparse.Namespace) -> None:
        self.output = args.data / "duckdb.json"

    def run(self, case: str, path: pathlib.Path, verify: bool) -> tuple[float, Summary | None]:
        with duckdb.connect() as db:
            db.execute(f"SET threads = 1; SET enable_progress_bar = false; CREATE VIEW bids AS FROM read_json('{path}')")
            start = time.process_time()
            db.execute(f"COPY ({QUERIES[CASES[case][0]][2]}) TO '{self.output}'")
            seconds = time.process_time() - start
        result = summary(self.output.read_text().splitlines()) if verify else None
        self.output.unlink()
        return seconds, result


class Minimal:
    """Runs the program in the directory minimal, which has no output to compare."""

    def __init__(self, stack: contextlib.ExitStack, data: pathlib.Path) -> None:
        self.stack, self.data, self.program = stack, data, data.resolve() / "minimal"
        self.processes: dict[pathlib.Path, subprocess.Popen[str]] = {}
        subprocess.run(["go", "build", "-o", self.program, "./minimal"], cwd=kafkapeer.HERE, check=True)

    def run(self, case: str, path: pathlib.Path, verify: bool) -> tuple[float, Summary | None]:
        if path not in self.processes:
            directory = self.stack.enter_context(tempfile.TemporaryDirectory(dir=self.data))
            started = subprocess.Popen([self.program, directory, path], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            self.processes[path] = self.stack.enter_context(started)
        process = self.processes[path]
        assert process.stdout is not None
        print(file=process.stdin, flush=True)
        return float(process.stdout.readline()), None


class OnKafka:
    """Runs the Kafka cases on a Weir server, or on Flink if there is none."""

    def __init__(self, broker: kafkapeer.Broker, server: Server | None, data: pathlib.Path) -> None:
        self.broker, self.server, self.data = broker, server, data

    def run(self, case: str, path: pathlib.Path, verify: bool) -> tuple[float, Summary | None]:
        output, source, sink = self.broker.tables(path)
        script = sql_script(CASES[case][0], source, sink)
        seconds = self.server.finish(output, script) if self.server else kafkapeer.run_on_flink(script, self.data)
        return seconds, summary(self.broker.read(output)) if verify else None


def summary(lines: list[str]) -> Summary:
    return len(lines), sum(json.loads(line)["auction"] for line in lines)


def compare(case: str, engines: Mapping[str, Server | DuckDB | Minimal | OnKafka], args: argparse.Namespace) -> bool:
    """Prints the median CPU time per record of each engine, and returns whether their outputs are equal."""
    large = int(args.records * SCALES.get(case, 1))
    small = large // 10
    costs: dict[str, list[float]] = {name: [] for name in engines}
    outputs: dict[str, Summary | None] = {}
    if CASES[case][1] != "kafka":  # keeps the server's work on newly stored input out of the first round
        for engine, count in itertools.product(engines.values(), (small, large)):
            engine.run(case, bids(args.data, count), verify=False)
    for i in range(args.rounds):
        for name, engine in engines.items():
            short, output = engine.run(case, bids(args.data, small), verify=i == 0)
            long, _ = engine.run(case, bids(args.data, large), verify=False)
            outputs.setdefault(name, output)
            costs[name].append((long - short) / (large - small) * 1e6)
    for name, values in costs.items():
        print(f"{case:16} {name:30} {statistics.median(values):6.2f} µs per record, {min(values):.2f} to {max(values):.2f}", flush=True)
    if len(set(outputs.values()) - {None}) > 1:
        print(f"{case}: the outputs differ: {outputs}")
        return False
    return True


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="*", default=["bin/weir"], help="the builds of Weir to run in turn")
    parser.add_argument("--cases", default=",".join([*CASES, *TRICKLES]), help="default: %(default)s")
    parser.add_argument("--records", type=int, default=6_000_000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--partitions", type=int, default=8)
    parser.add_argument("--keys", type=int, default=1000, help="keys of the plain client")
    parser.add_argument("--seconds", type=int, default=10, help="duration of the trickle")
    parser.add_argument("--data", type=pathlib.Path, default=pathlib.Path("bin/endtoend"), help="directory for inputs and servers")
    args = parser.parse_args()
    args.data.mkdir(parents=True, exist_ok=True)
    equal = True
    with contextlib.ExitStack() as stack:
        servers = {program: stack.enter_context(Server(program, args)) for program in args.programs}
        broker = None
        for case in args.cases.split(","):
            if case not in CASES:
                for name, server in servers.items():
                    print(f"{case:16} {name:30} {server.trickle(case, bids(args.data, 20_000), args.seconds):6.1%} of a CPU", flush=True)
            elif CASES[case][1] == "kafka":
                broker = broker or stack.enter_context(kafkapeer.Broker(args.data, free_ports(2), args.partitions))
                equal &= compare(case, {name: OnKafka(broker, server, args.data) for name, server in [*servers.items(), ("flink", None)]}, args)
            else:
                floor = {"minimal": Minimal(stack, args.data)} if case == "window" else {}
                equal &= compare(case, {**servers, "duckdb": DuckDB(args), **floor}, args)
    sys.exit(0 if equal else 1)


if __name__ == "__main__":
    main()
