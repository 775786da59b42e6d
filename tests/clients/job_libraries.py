"""Job libraries with their default settings, connected to one node of three.

A run fills a queue and starts the library's workers. While they work, it kills and restarts the other two nodes in
turn, beginning with the queue's coordinator. When all jobs have run, it fills the queue again and empties it with the
library's own call.

Each application in jobs/ takes one action per argument: `fill COUNT`, `size` or `empty`. REDIS_URL names the server.
A job appends its number to the file DONE_FILE, so the record of what ran does not depend on the cluster.

Every job must run, and no worker may exit or log an error of the cluster. On linearizable keys, no job may run twice.
"""

import collections
import contextlib
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import NamedTuple

from servers import harness
from test_clients import INSTALLED, install_npm_clients

APPLICATIONS = Path(__file__).resolve().parent / "jobs"
ACTION_S = 1200
# BullMQ needs up to a minute to find a job whose worker never received it.
STALL_S = 100


class Library(NamedTuple):
    application: list[str]
    worker: list[str]
    worker_count: int
    queue_key: str
    job_keys: str  # a pattern for the keys that emptying the queue must remove


BULLMQ = Library(["node", "bullmq_app.js"], ["node", "bullmq_app.js", "work"], 1, "bull:jobs:wait", "bull:jobs:[0-9]*")
SIDEKIQ = Library(["ruby", "sidekiq_app.rb"], ["sidekiq", "--require", "./sidekiq_app.rb"], 1, "queue:default",
                  "queue:*")
RQ = Library([sys.executable, "rq_app.py"], [sys.executable, "-m", "rq.cli", "worker"], 3, "rq:queue:default",
             "rq:job:*")
CELERY = Library([sys.executable, "celery_app.py"], [sys.executable, "-m", "celery", "-A", "celery_app", "worker"], 1,
                 "celery", "celery*")


class Application:
    """The processes of one library."""

    def __init__(self, library, node):
        self.library = library
        self.node = node
        self.logs = {}  # by worker process
        self.done_file = Path(node.cluster.folder, "done")
        self.done_file.touch()
        self.done_bytes = 0
        self.runs = collections.Counter()  # by job number
        self.workers = []
        url = f"redis://{node.host}:{node.port}/0"
        self.environment = dict(os.environ, REDIS_URL=url, RQ_REDIS_URL=url, DONE_FILE=str(self.done_file),
                                NODE_PATH=os.path.join(INSTALLED, "node_modules"), PYTHONDONTWRITEBYTECODE="1")

    def run(self, *actions):
        done = subprocess.run([*self.library.application, *actions], cwd=APPLICATIONS, env=self.environment,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=ACTION_S, check=False,
                              preexec_fn=harness.die_with_parent)
        assert done.returncode == 0, f"{actions} failed: {done.stderr[-3000:]}"
        return done.stdout

    def timed(self, *actions):
        began = time.monotonic()
        output = self.run(*actions)
        print(f"     {', '.join(actions)}: {time.monotonic() - began:.1f} s", flush=True)
        return output

    def size(self):
        return int(self.run("size"))

    def keys(self, pattern):
        with self.node.connect() as connection:
            return set(connection.command("KEYS", pattern))

    def start_worker(self):
        path = Path(self.node.cluster.folder, f"worker-{len(self.logs)}.log")
        with path.open("ab") as log:
            worker = subprocess.Popen(self.library.worker, cwd=APPLICATIONS, env=self.environment,
                                      stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True,
                                      preexec_fn=harness.die_with_parent)
        self.logs[worker] = path
        return worker

    def log_of(self, worker):
        return self.logs[worker].read_text(errors="replace")

    @contextlib.contextmanager
    def working(self):
        self.workers = [self.start_worker() for _ in range(self.library.worker_count)]
        try:
            yield
            for worker in self.workers:
                worker.terminate()
            for worker in self.workers:
                worker.wait(60)
        except Exception:
            print(f"--- errors of the workers: {self.errors()}")
            for worker in self.logs:
                print(f"--- the end of a worker's log\n{self.log_of(worker)[-3000:]}")
            raise
        finally:
            for worker in self.workers:
                if worker.poll() is None:
                    os.killpg(worker.pid, signal.SIGKILL)
                    worker.wait()

    @contextlib.contextmanager
    def frozen(self):
        for worker in self.workers:
            os.killpg(worker.pid, signal.SIGSTOP)
        try:
            yield
        finally:
            for worker in self.workers:
                os.killpg(worker.pid, signal.SIGCONT)

    def count_done(self):
        assert all(worker.poll() is None for worker in self.workers), "a worker has exited"
        with self.done_file.open("rb") as file:
            file.seek(self.done_bytes)
            lines = [line for line in file if line.endswith(b"\n")]
        self.done_bytes += sum(map(len, lines))
        self.runs.update(map(int, lines))
        return len(self.runs)

    def await_done(self, count):
        """Waits until `count` different jobs have run. A job is lost if the workers stay idle and it has not run."""
        while (done := self.count_done()) < count:
            harness.eventually(lambda: self.count_done() > done, STALL_S, f"more than {done} of {count} jobs have run")

    def errors(self):
        codes = re.findall(r"\b(INDOUBT|NOQUORUM|NOREPLICAS|BUSY|LOADING|ERR|ERROR)\b",
                           "".join(map(self.log_of, self.logs)))
        return dict(collections.Counter(codes))


def work_off(application, victims, count, kills):
    """Returns how many jobs ran more than once."""
    application.timed(f"fill {count}")
    began = time.monotonic()
    steps = 2 * kills + 1
    with application.working():
        for kill in range(kills):
            victim = victims[kill % len(victims)]
            application.await_done((2 * kill + 1) * count // steps)
            if kill > 0:
                with application.frozen():  # the faults must not overlap, and the jobs must last for all of them
                    victim.cluster.wait_ready(60)
                    victim.cluster.wait_in_sync()
                application.await_done(min(application.count_done() + 2, count))
            victim.kill()
            left = count - application.count_done()
            application.await_done((2 * kill + 2) * count // steps)
            victim.start()
        print(f"     {left} jobs were left at the last kill")
        application.await_done(count)
        harness.eventually(lambda: application.size() == 0, STALL_S, "the queue is empty")
        assert not application.errors()
    assert set(application.runs) == set(range(count))
    repeated = sum(runs > 1 for runs in application.runs.values())
    print(f"     all {count} jobs ran in {time.monotonic() - began:.1f} s; {repeated} ran again", flush=True)
    return repeated


def empty(application, count):
    before = application.keys(application.library.job_keys)
    sizes = application.timed(f"fill {count}", "size", "empty", "size").split()
    assert sizes == [str(count), "0"], sizes
    left = application.keys(application.library.job_keys) - before
    assert not left, f"{len(left)} keys are left, such as {sorted(left)[:5]}"


def obliterate(application, count):
    application.timed(f"fill {count}", "obliterate")
    left = application.keys("*")
    assert not left, f"{len(left)} keys are left, such as {sorted(left)[:5]}"


def run_library(library, jobs, emptied_jobs, settings=None, kills=1):
    if library is BULLMQ:
        install_npm_clients()
    with harness.Cluster(3, settings=settings) as cluster:
        harness.wait_until(lambda: all(node.info("cluster")["gramme_uninformed_partitions"] == "0"
                                       for node in cluster.nodes), "the replicas are in sync")
        (coordinator, node, third), _ = cluster.replicas_and_others(library.queue_key)
        application = Application(library, node)
        repeated = work_off(application, [coordinator, third], jobs, kills)
        assert repeated == 0 or cluster.settings.get("consistency") != "linearizable"
        cluster.wait_ready(60)
        if library is BULLMQ:
            application.run(f"results {jobs}")
        empty(application, emptied_jobs)
        if library is BULLMQ:
            obliterate(application, emptied_jobs)
