"""The worker processes. Each runs one call at a time, so a call that crashes or hangs affects no other."""

from __future__ import annotations

import contextlib
import os
import queue
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path

from . import _messages


class WorkerError(Exception):
    """A worker cannot load the script."""


class Worker:
    """A process that has loaded the script."""

    def __init__(self, script: Path) -> None:
        command = [sys.executable, "-P", "-m", "weir.serve._worker", str(script)]
        env = os.environ | {"TZ": "UTC", "PYTHONHASHSEED": "0"}  # as in the sandbox; sets have the same order in every worker
        # In its own session, it is not interrupted before the server, which would report that as a crash.
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True, env=env)
        self.manifest = b""
        self.idle = False

    def load(self) -> None:
        try:
            kind, self.manifest = self.receive()
        except EOFError:
            raise WorkerError(f"the worker exited with status {self.stop()}") from None
        if kind == _messages.OPEN_ERROR:
            raise WorkerError(self.manifest.decode())
        self.idle = True

    def send(self, messages: bytes) -> None:
        assert self.process.stdin
        with contextlib.suppress(BrokenPipeError):  # receive reports it
            self.process.stdin.write(messages)
            self.process.stdin.flush()

    def receive(self) -> tuple[int, bytes]:
        assert self.process.stdout
        return _messages.read(self.process.stdout)

    def stop(self) -> int:
        """Ends the process, and returns its exit status."""
        self.process.kill()
        with contextlib.suppress(OSError), self.process:  # closes the pipes
            pass
        return self.process.wait()


class Pool:
    """Starts workers when they are required, up to a limit."""

    def __init__(self, script: Path, size: int) -> None:
        self.script = script
        self.closed = False
        self._vacancies = threading.Semaphore(size)
        self._idle: queue.LifoQueue[Worker] = queue.LifoQueue()
        self._all: set[Worker] = set()

    def describe(self) -> bytes:
        """Returns the manifest."""
        with self.acquire() as worker:
            return worker.manifest

    @contextlib.contextmanager
    def acquire(self) -> Iterator[Worker]:
        """Lends a worker, and stops it unless it is idle afterward."""
        with self._vacancies:
            worker = self._take()
            try:
                if not worker.idle:
                    worker.load()
                yield worker
            finally:
                if worker.idle:
                    self._idle.put(worker)
                else:
                    self._discard(worker)

    def _take(self) -> Worker:
        with contextlib.suppress(queue.Empty):
            while (worker := self._idle.get_nowait()).process.poll() is not None:
                self._discard(worker)
            return worker
        worker = Worker(self.script)
        self._all.add(worker)
        return worker

    def _discard(self, worker: Worker) -> None:
        worker.stop()
        self._all.discard(worker)

    def close(self) -> None:
        """Kills the workers. Weir repeats their calls."""
        self.closed = True
        for worker in list(self._all):
            worker.process.kill()
            worker.process.wait()
