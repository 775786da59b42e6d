"""Job libraries with their default settings, connected to one node of three.

A run fills a queue and starts the library's workers. It kills the queue's coordinator after a third of the jobs, and
restarts that node after two thirds. When all jobs have run, it fills the queue again and empties it with the library's
own call.

Each application in jobs/ takes one action per argument: `fill COUNT`, `size` or `empty`. REDIS_URL names the server.
A job appends its number to the file DONE_FILE, so the record of what ran does not depend on the cluster.

A job is lost if it was enqueued and never ran. There is one exception, which a run counts and prints. RQ pops a job and
then updates the worker's and the job's records with plain commands. If one of those is in doubt, the worker exits or
marks the job as failed, as it does when a connection to Redis breaks there. The job is still stored, and the run
enqueues it again.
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
    """The processes of one library. A worker that exits is started again, as a process supervisor would do."""

    def __init__(self, library, node):
        self.library = library
        self.node = node
        self.logs = {}  # by worker process
        self.dropped_by_rq = set()  # job ids
        self.idle_since = time.monotonic()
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

    def requeue_dropped_jobs(self, worker):
        """An RQ worker's log names each job that the worker received, and then the errors that the job met."""
        has_exited = worker not in self.workers
        _, *parts = re.split(r"rq_app\.record\((\d+)\)\S* \(([-0-9a-f]+)\)", self.log_of(worker))
        for number, job_id, log in zip(parts[::3], parts[1::3], parts[2::3], strict=True):
            if int(number) in self.runs or job_id in self.dropped_by_rq or "INDOUBT" not in log:
                continue
            if f"[Job {job_id}]: exception raised" in log:
                self.run(f"requeue_failed {job_id}")
                self.dropped_by_rq.add(job_id)
            elif has_exited and job_id == parts[-2]:
                self.run(f"requeue {job_id}")
                self.dropped_by_rq.add(job_id)

    def count_done(self):
        exited = [worker for worker in self.workers if worker.poll() is not None]
        with self.done_file.open("rb") as file:
            file.seek(self.done_bytes)
            lines = [line for line in file if line.endswith(b"\n")]
        self.done_bytes += sum(map(len, lines))
        self.runs.update(map(int, lines))
        for worker in exited:
            assert len(self.logs) < 10 * len(self.workers), "the workers keep exiting"
            self.workers[self.workers.index(worker)] = self.start_worker()
        if lines:
            self.idle_since = time.monotonic()
        elif self.library is RQ and time.monotonic() > self.idle_since + 1:  # the logs are too long to read each time
            for worker in self.logs:
                self.requeue_dropped_jobs(worker)
        return len(self.runs)

    def await_done(self, count):
        """Waits until `count` different jobs have run. A job is lost if the workers stay idle and it has not run."""
        while (done := self.count_done()) < count:
            harness.eventually(lambda: self.count_done() > done, STALL_S, f"more than {done} of {count} jobs have run")

    def errors(self):
        codes = re.findall(r"\b(INDOUBT|NOQUORUM|NOREPLICAS|BUSY|LOADING|ERR|ERROR)\b",
                           "".join(map(self.log_of, self.logs)))
        return dict(collections.Counter(codes))


def work_off(application, victim, count):
    application.timed(f"fill {count}")
    began = time.monotonic()
    with application.working():
        application.await_done(count // 3)
        victim.kill()
        print(f"     {count - application.count_done()} jobs were left when the node was killed")
        application.await_done(2 * count // 3)
        victim.start()
        application.await_done(count)
        harness.eventually(lambda: application.size() == 0, STALL_S, "the queue is empty")
    assert set(application.runs) == set(range(count))
    print(f"     all {count} jobs ran in {time.monotonic() - began:.1f} s; "
          f"{sum(runs > 1 for runs in application.runs.values())} ran again; "
          f"{len(application.logs) - len(application.workers)} workers exited; "
          f"errors in their logs: {application.errors()}", flush=True)
    if application.dropped_by_rq:
        print(f"     RQ dropped {len(application.dropped_by_rq)} of the jobs, which ran after they were enqueued again")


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


def run_library(library, jobs, emptied_jobs, settings=None):
    if library is BULLMQ:
        install_npm_clients()
    with harness.Cluster(3, settings=settings) as cluster:
        harness.wait_until(lambda: all(node.info("cluster")["gramme_uninformed_partitions"] == "0"
                                       for node in cluster.nodes), "the replicas are in sync")
        (victim, node, _), _ = cluster.replicas_and_others(library.queue_key)
        application = Application(library, node)
        work_off(application, victim, jobs)
        cluster.wait_ready(60)
        if library is BULLMQ:
            application.run(f"results {jobs}")
        empty(application, emptied_jobs)
        if library is BULLMQ:
            obliterate(application, emptied_jobs)
