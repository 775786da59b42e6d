#!/usr/bin/python3
"""Celery from Debian, with the cluster as broker and as store of results: a worker does what it does with Redis, and goes
on when the node dies that gives out the tasks."""

import contextlib
import gc
import os
import subprocess
import sys

from servers import harness

HERE = os.path.dirname(os.path.abspath(__file__))
WAIT_S = harness.WAIT_SECONDS
TASKS = 120


def first_owner(cluster, key):
    first = cluster.nodes[0].explain([key])[0][0]
    return next(node for node in cluster.nodes if node.id.encode() == first["node"])


@contextlib.contextmanager
def worker(cluster):
    log_name = os.path.join(cluster.folder, "worker.log")
    with open(log_name, "wb") as log:
        process = subprocess.Popen([sys.executable, "-m", "celery", "-A", "celery_tasks", "worker", "--concurrency", "2",
                                    "--without-mingle", "--without-gossip"], cwd=HERE, stdout=log, stderr=log,
                                   env=dict(os.environ, PYTHONDONTWRITEBYTECODE="1"),
                                   preexec_fn=harness.die_with_parent)
        try:
            yield process
            assert process.poll() is None, "the worker has ended by itself"
            process.terminate()
            assert process.wait(WAIT_S) == 0
        except Exception:
            with open(log_name, encoding="utf-8", errors="replace") as file:
                print(file.read()[-3000:])
            raise
        finally:
            process.kill()
            process.wait()


def check_features(celery, tasks):
    numbers = celery.group(tasks.add.s(number, number) for number in range(10))
    assert numbers().get(timeout=WAIT_S) == [2 * number for number in range(10)]
    assert celery.chord(numbers, tasks.total.s())().get(timeout=WAIT_S) == 90
    assert celery.chain(tasks.add.s(1, 2), tasks.add.s(3))().get(timeout=WAIT_S) == 6
    assert tasks.third_time_lucky.delay().get(timeout=WAIT_S) == 2
    assert tasks.add.apply_async((1, 2), countdown=0.2, priority=9).get(timeout=WAIT_S) == 3
    try:
        tasks.fail.delay().get(timeout=WAIT_S)
        raise AssertionError("a task that fails has a result")
    except ValueError as error:
        assert str(error) == "as it is told to"


def test_a_worker_works_and_goes_on_when_a_node_dies():
    # A result unsubscribes when it is collected. That deadlocks in redis-py 6.1 if it interrupts a Pub/Sub command.
    gc.disable()
    with harness.Cluster(3, settings={"deadline-ms": 10000}) as cluster:  # on a busy machine, too
        harness.wait_until(lambda: all(node.info("cluster")["gramme_uninformed_partitions"] == "0"
                                       for node in cluster.nodes), "the nodes have met")
        victim = first_owner(cluster, "celery")
        node = next(node for node in cluster.nodes if node is not victim)
        os.environ["BROKER"] = f"redis://127.0.0.1:{node.port}/0"
        # pylint: disable=import-outside-toplevel
        import celery
        import celery_tasks as tasks
        with worker(cluster):
            check_features(celery, tasks)
            results = []
            for number in range(TASKS):
                if number == TASKS // 3:
                    victim.kill()
                if number == 2 * TASKS // 3:
                    victim.start()
                    cluster.wait_ready()
                results.append(tasks.add.delay(number, 0))
            assert [result.get(timeout=WAIT_S) for result in results] == list(range(TASKS))
        del results
        gc.collect()  # results say goodbye to their store


if __name__ == "__main__":
    sys.exit(harness.run_tests(globals()))
