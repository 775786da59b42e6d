"""The default number of shards follows the processors that the node may use."""

import os
import re
import sys

from harness import Cluster, encode, replies, run_tests


def test_data_stays_readable_when_affinity_lowers_the_default():
    with Cluster(1, settings={"replicas": 1, "partitions": 16, "shards": 4, "durability": "sync"}) as cluster:
        node = cluster.nodes[0]
        assert replies(node, [encode("SET", f"key{n}", n) for n in range(100)]) == ["OK"] * 100
        node.kill()
        node.rewrite_config(("shards 4\n", ""))
        node.begin_with = ["taskset", "--cpu-list", str(min(os.sched_getaffinity(0)))]
        cluster.start()
        assert re.findall(r" shards=(\d+)", node.log_text()) == ["4", "1"]
        assert replies(node, [encode("GET", f"key{n}") for n in range(100)]) == [b"%d" % n for n in range(100)]


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
