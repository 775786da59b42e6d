"""The operations whose steps are counted, as requests of the scenario verb `load`.

The key `{t}` has the replicas P, Q and R, and a single client uses Q, so that node has to forward. The jobs have the
shape of their libraries' requests: as many keys, of the same types, and as many that a script does not declare.
"""

import json
from dataclasses import dataclass


@dataclass(frozen=True)
class Workload:
    requests: str
    preparation: tuple = ()  # requests that run before each measurement
    rounds: int = 24
    node: str = "Q"  # of a single client
    scales: bool = False  # whether 1, 8 and 64 clients are compared


def api(operation, **fields):
    return f"GRAMME.DYNAMODB {operation} '{json.dumps(fields, separators=(',', ':'))}'"


def script(text, keys, *arguments):
    return " ".join([f'EVAL "{" ".join(text.split())}" {len(keys)}', *keys, *arguments])


def multi(*commands):
    return " ; ".join(["MULTI", *commands, "EXEC"])


def mset(count):
    return "MSET " + " ".join(f"key:@:{n} v" for n in range(count))


def hash_key(name):
    return [{"AttributeName": name, "KeyType": "HASH"}]


def create_table(name, attributes, **fields):
    return api("CreateTable", TableName=name, BillingMode="PAY_PER_REQUEST", KeySchema=hash_key("id"),
               AttributeDefinitions=[{"AttributeName": each, "AttributeType": "S"} for each in attributes], **fields)


def put(table, key):
    return {"TableName": table, "Item": {"id": {"S": key}, "shop": {"S": "shop@"}}}


BY_SHOP = {"IndexName": "by-shop", "KeySchema": hash_key("shop"), "Projection": {"ProjectionType": "ALL"}}
TABLES = (create_table("plain", ["id"]), create_table("indexed", ["id", "shop"], GlobalSecondaryIndexes=[BY_SHOP]))

FILL_QUEUE = "for n = 1, 200 do redis.call('LPUSH', KEYS[1], ARGV[1] .. ':' .. n) end"
START_JOB = """
    local id = redis.call('RPOPLPUSH', KEYS[1], KEYS[2])
    redis.call('SET', ARGV[1] .. id .. ':lock', 'token', 'PX', 30000)
    redis.call('HINCRBY', ARGV[1] .. id, 'started', 1)
    redis.call('XADD', KEYS[3], '*', 'event', 'active', 'job', id)"""
FINISH_JOB = """
    for n = 6, #KEYS do redis.call('EXISTS', KEYS[n]) end
    redis.call('DEL', KEYS[5] .. ':lock')
    redis.call('SCARD', KEYS[5] .. ':children')
    redis.call('ZCARD', KEYS[5] .. ':failures')
    redis.call('RPOP', KEYS[2])
    redis.call('ZADD', KEYS[4], 1, KEYS[5])
    redis.call('HSET', KEYS[5], 'result', 'ok')"""
FILL_SET = "for n = 1, 1000 do redis.call('SADD', KEYS[1], 'old' .. n) end"
CLEAN_UP = "for _, key in ipairs(redis.call('SMEMBERS', KEYS[1])) do redis.call('DEL', key) end"


def job(text, prefix, key_count, **options):
    names = ["wait", "active", "events", "done", "@", *(f"state{n}" for n in range(9))]
    keys = [prefix + name for name in names[:key_count]]
    return Workload(script(text, keys, prefix), (script(FILL_QUEUE, keys[:1], "@"),), **options)


WORKLOADS = {
    "GET": Workload("GET {t}s", ("SET {t}s v",), scales=True),
    "SET": Workload("SET {t}s@ v", scales=True),
    "INCR": Workload("INCR {t}n", scales=True),
    "HSET": Workload("HSET {t}h f@ v", ("HSET {t}h f v",), scales=True),
    **{f"{request.split()[0]} at its coordinator": Workload(request, (request,), node="P")
       for request in ("HSET {t}h f@ v", "LPUSH {t}l @", "ZADD {t}z @ m@", "XADD {t}x * f v")},
    "a small MULTI": Workload(multi("INCR n@", "HSET h@ f v"), scales=True),
    "MSET of 2 keys": Workload(mset(2)),
    "MSET of 10 keys": Workload(mset(10)),
    "MSET of 100 keys": Workload(mset(100), rounds=4),
    "a script that starts a job": job(START_JOB, "jobs:", 3),
    "a job like BullMQ's": job(FINISH_JOB + START_JOB, "bull:", 14, scales=True),
    "such a job with a hash tag": job(FINISH_JOB + START_JOB, "{t}:", 14, scales=True),
    "a push like Sidekiq's": Workload(multi("SADD queues default", "LPUSH {t}q job@"), scales=True),
    "a fetch like Sidekiq's": Workload("BRPOP {t}q 2", (script(FILL_QUEUE, ["{t}q"], "@"),)),
    "a fetch from three queues": Workload("BRPOP high {t}q low 2", (script(FILL_QUEUE, ["{t}q"], "@"),), scales=True),
    "a blocking move": Workload("BLMOVE {t}q busy LEFT RIGHT 2", (script(FILL_QUEUE, ["{t}q"], "@"),), scales=True),
    "a job like Celery's": Workload(" | ".join([
        "LPUSH celery job@", "BRPOP celery celery3 celery6 celery9 1",
        multi("ZADD unacked_index 1 @", "HSET unacked @ job"), multi("SETEX result@ 600 ok", "PUBLISH result@ ok"),
        multi("ZREM unacked_index @", "HDEL unacked @")])),
    "a script that deletes 1,000 undeclared keys": Workload(
        script(CLEAN_UP, ["old"]),
        (script(FILL_SET, ["old"]), "MSET " + " ".join(f"old{n + 1} v" for n in range(1000))), rounds=1),
    "PutItem": Workload(api("PutItem", **put("plain", "@")), scales=True),
    "PutItem with a global index": Workload(api("PutItem", **put("indexed", "@"))),
    "TransactWriteItems": Workload(
        api("TransactWriteItems", ClientRequestToken="token@",
            TransactItems=[{"Put": put("plain", f"@:{n}")} for n in range(4)]), scales=True),
}
