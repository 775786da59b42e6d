"""A Celery application with default settings; job_libraries.py describes its actions and its environment."""

import os
import sys

import celery

app = celery.Celery("celery_app", broker=os.environ["REDIS_URL"])


@app.task(name="record")
def record(number):
    with open(os.environ["DONE_FILE"], "a", encoding="ascii") as file:
        file.write(f"{number}\n")


def fill(count):
    for number in range(count):
        record.delay(number)


def size():
    with app.connection() as connection:
        print(connection.default_channel.queue_declare("celery").message_count)


if __name__ == "__main__":
    for action, *arguments in map(str.split, sys.argv[1:]):
        {"fill": fill, "size": size, "empty": app.control.purge}[action](*map(int, arguments))
