"""One command on very many elements is atomic, and its nodes serve other clients meanwhile."""

import contextlib
import sys
import threading

from harness import Cluster, ReplyError, encode, run_tests, wait_until

COUNT = 60_000
ADDITION = ["ZADD", "scores", *[word for number in range(COUNT) for word in (number, f"member:{number}")]]


@contextlib.contextmanager
def watching(node):
    """Yields the list of the sizes that another client sees. Its reads may fail on a very busy machine."""
    sizes = []
    is_over = threading.Event()

    def watch():
        with node.connect() as connection:
            while not is_over.wait(0.002):
                with contextlib.suppress(ReplyError):
                    sizes.append(connection.command("ZCARD", "scores"))

    thread = threading.Thread(target=watch)
    thread.start()
    try:
        yield sizes
    finally:
        is_over.set()
        thread.join()


def test_readers_see_all_of_a_long_write_or_none():
    with Cluster(3) as cluster:
        coordinator, second, third = cluster.replicas_and_others("scores")[0]
        with watching(third) as sizes, coordinator.connect() as local, second.connect() as forwarded:
            local.send(encode(*ADDITION) + encode("ZCARD", "scores"))
            assert [local.read_reply(), local.read_reply()] == [COUNT, COUNT]
            wait_until(lambda: COUNT in sizes, "a reader to see the addition")
            assert forwarded.command("ZREMRANGEBYSCORE", "scores", "(0", f"({COUNT - 1}") == COUNT - 2
            assert forwarded.command("ZRANGE", "scores", 0, -1) == [b"member:0", b"member:%d" % (COUNT - 1)]
        assert set(sizes) <= {0, COUNT, 2}, sorted(set(sizes))[:10]


def test_a_long_write_reads_its_tree_from_the_disk():
    with Cluster(1, on_disk=True) as cluster:
        node = cluster.nodes[0]
        with node.connect() as connection:
            assert connection.command(*ADDITION) == COUNT
        node.kill()
        cluster.start()
        with node.connect() as connection:
            assert connection.command("ZREMRANGEBYRANK", "scores", 10, -11) == COUNT - 20
            assert connection.command("ZRANK", "scores", f"member:{COUNT - 1}") == 19


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
