"""An RQ application with default settings; job_libraries.py describes its actions and its environment."""

import os
import sys

import redis
import rq

BATCH = 500


def record(number):
    with open(os.environ["DONE_FILE"], "a", encoding="ascii") as file:
        file.write(f"{number}\n")


def fill(queue, count):
    count = int(count)
    for first in range(0, count, BATCH):
        queue.enqueue_many([queue.prepare_data("rq_app.record", [number])
                            for number in range(first, min(first + BATCH, count))])


if __name__ == "__main__":
    actions = {"fill": fill, "size": lambda queue: print(queue.count), "empty": rq.Queue.empty}
    for action, *arguments in map(str.split, sys.argv[1:]):
        actions[action](rq.Queue(connection=redis.from_url(os.environ["REDIS_URL"])), *arguments)
