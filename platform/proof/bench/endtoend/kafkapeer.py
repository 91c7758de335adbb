"""The Kafka broker and the Flink job of the Kafka cases of compare.py. Requires Java 17 and Maven."""

import contextlib
import itertools
import pathlib
import resource
import subprocess
import sys
import tempfile

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

HERE = pathlib.Path(__file__).resolve().parent
BROKER_POM = HERE.parents[2] / "connectors/kafka/kafkatest/pom.xml"
FLINK = HERE / "flink"
TIMEOUT_S = 120


def java(classpath: str, *args: object) -> list[str]:
    opens = [f"--add-opens=java.base/java.{package}=ALL-UNNAMED" for package in ("util", "lang", "time")]
    return ["java", "-Xmx3g", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", *opens, "-cp", classpath, *map(str, args)]


class Broker(contextlib.AbstractContextManager):
    """A single Kafka broker on an empty directory."""

    def __init__(self, data: pathlib.Path, ports: list[int], partitions: int) -> None:
        jars = data.resolve() / "broker"
        subprocess.run(["mvn", "-B", "-q", "-f", BROKER_POM, "dependency:copy-dependencies", f"-DoutputDirectory={jars}"], check=True)
        self.directory = tempfile.TemporaryDirectory(dir=data)
        self.address, controller = (f"127.0.0.1:{port}" for port in ports)
        self.partitions, self.names = partitions, itertools.count()
        self.inputs: dict[pathlib.Path, str] = {}
        settings = {
            "process.roles": "broker,controller",
            "node.id": 1,
            "controller.quorum.voters": f"1@{controller}",
            "controller.listener.names": "CONTROLLER",
            "listeners": f"PLAINTEXT://{self.address},CONTROLLER://{controller}",
            "log.dirs": f"{self.directory.name}/log",
            "offsets.topic.replication.factor": 1,
            "transaction.state.log.replication.factor": 1,
            "transaction.state.log.min.isr": 1,
        }
        config = pathlib.Path(self.directory.name, "server.properties")
        config.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        subprocess.run(java(f"{jars}/*", "kafka.tools.StorageTool", "format", "-t", "d2VpcndlaXJ3ZWlyd2VpcA", "-c", config), check=True, stdout=subprocess.DEVNULL)
        self.process = subprocess.Popen(java(f"{jars}/*", "kafka.Kafka", config))
        self.client = {"bootstrap.servers": self.address, "log_level": 0}

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        self.directory.cleanup()

    def topic(self) -> str:
        name, admin = f"k{next(self.names)}", AdminClient(self.client)
        admin.create_topics([NewTopic(name, self.partitions)], request_timeout=TIMEOUT_S)[name].result()
        return name

    def input(self, path: pathlib.Path) -> str:
        """Returns a topic with the records of a file."""
        if path not in self.inputs:
            topic = self.inputs[path] = self.topic()
            producer = Producer({**self.client, "enable.idempotence": True})
            with open(path, "rb") as lines:
                for i, line in enumerate(lines):
                    producer.produce(topic, line[:-1], partition=i % self.partitions)
                    if i % 10_000 == 0:
                        producer.flush()
            producer.flush()
        return self.inputs[path]

    def tables(self, path: pathlib.Path) -> tuple[str, str, str]:
        """Returns a new output topic, and the SQL options of a source with a file's records and of a sink for that topic."""
        output = self.topic()
        common = f"'connector' = 'kafka', 'properties.bootstrap.servers' = '{self.address}', 'format' = 'json'"
        source = f"{common}, 'topic' = '{self.input(path)}', 'scan.startup.mode' = 'earliest-offset', 'scan.bounded.mode' = 'latest-offset'"
        sink = (
            f"{common}, 'topic' = '{output}', 'sink.delivery-guarantee' = 'exactly-once', "
            f"'sink.transactional-id-prefix' = '{output}', 'properties.transaction.timeout.ms' = '600000'"
        )
        return output, source, sink

    def read(self, topic: str) -> list[str]:
        """Returns the committed records of a topic."""
        consumer = Consumer({**self.client, "group.id": topic, "isolation.level": "read_committed", "enable.partition.eof": True})
        consumer.assign([TopicPartition(topic, partition, 0) for partition in range(self.partitions)])
        lines, pending = [], set(range(self.partitions))
        with contextlib.closing(consumer):
            while pending:
                message = consumer.poll(TIMEOUT_S)
                if message is None or message.error() and message.error().code() != KafkaError._PARTITION_EOF:
                    sys.exit(f"read {topic}: {message.error() if message else 'timed out'}")
                if message.error():
                    pending.discard(message.partition())
                else:
                    lines.append(message.value().decode())
        return lines


def run_on_flink(script: str, data: pathlib.Path) -> float:
    """Runs a SQL script in a new JVM, and returns the CPU time of that process."""
    if not (FLINK / "lib").exists():
        subprocess.run(["mvn", "-B", "-q", "-f", FLINK, "package"], check=True)
    with tempfile.TemporaryDirectory(dir=data.resolve()) as directory:
        path = pathlib.Path(directory, "job.sql")
        path.write_text(script)
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run(java(f"{FLINK}/target/classes:{FLINK}/lib/*", f"-Djava.io.tmpdir={directory}", "endtoend.Main", path, directory), check=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
