"""Writes through redis-py's Sentinel client; test_sentinel.py describes the environment."""

import itertools
import os
import time

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

addresses = [("127.0.0.1", int(port)) for port in os.environ["SENTINEL_PORTS"].split()]
ask_once = {"socket_timeout": 0.3, "retry": Retry(NoBackoff(), 0)}
client = redis.Sentinel(addresses, sentinel_kwargs=ask_once, socket_timeout=0.3).master_for("mymaster")
for number in itertools.count():
    began = time.monotonic()
    try:
        client.sadd("redis-py", number)
        print(f"written {number}\nworked {began} {time.monotonic()}", flush=True)
    except redis.RedisError as error:
        print("failed", error, flush=True)
    time.sleep(0.05)
