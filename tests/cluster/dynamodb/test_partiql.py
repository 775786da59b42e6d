"""Which items a SELECT reads, and in which order it returns them."""

import itertools
import operator
import random
import sys
from concurrent.futures import ThreadPoolExecutor

from harness import Cluster, run_tests_on, wait_until
from support.dynamodb_client import ApiError, Client, index, item, typed

COMPARISONS = {"=": operator.eq, "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


def pages(client, statement, **more):
    while True:
        page = client.ExecuteStatement(Statement=statement, **more)
        yield page["Items"]
        if "NextToken" not in page:
            return
        more["NextToken"] = page["NextToken"]


def selected(client, statement, **more):
    return [each for page in pages(client, statement, **more) for each in page]


def refusal(client, statement, **more):
    error = client.error_of("ExecuteStatement", Statement=statement, **more)
    assert error.name == "ValidationException", error
    return error.message


def grid(cluster, name, sort_keys, **more):
    client = Client(cluster.nodes[0])
    client.create(name, ["pk", "sk"], {"pk": "S", "sk": next(iter(typed(sort_keys[0])))})
    client.put_all(name, [item(pk=pk, sk=sk, **more) for pk in "abc" for sk in sort_keys])
    return client


def random_condition(rng, keys, depth=2):
    """Returns a condition on the sort key, and the keys that it allows."""
    if depth > 0 and rng.random() < 0.7:
        (left, some), (right, others) = (random_condition(rng, keys, depth - 1) for _ in range(2))
        return rng.choice([(f"({left} AND {right})", some & others), (f"({left} OR {right})", some | others)])
    low, high = sorted(rng.choices(keys, k=2))
    symbol, holds = rng.choice(list(COMPARISONS.items()))
    choices = [(f"sk {symbol} {low!r}", {key for key in keys if holds(key, low)}),
               (f"{low!r} {symbol} sk", {key for key in keys if holds(low, key)}),
               (f"sk BETWEEN {low!r} AND {high!r}", {key for key in keys if low <= key <= high}),
               (f"sk IN [{high!r}, TRUE, {low!r}, '']", {low, high})]
    if isinstance(low, str):
        choices.append((f"begins_with(sk, {low!r})", {key for key in keys if key.startswith(low)}))
    return rng.choice(choices)


def test_only_the_named_keys_are_read(cluster):
    """Limit counts the items that are read, so any other item would leave a page short."""
    rng = random.Random(1)
    for table, keys in ("numbers", [-10, -1, 0, 1, 2, 10, 11]), ("strings", ["a", "aa", "ab", "b", "ba", "c", "é"]):
        client = grid(cluster, table, keys)
        for _ in range(100):
            (first, of_first), (second, of_second) = (random_condition(rng, keys) for _ in range(2))
            allowed = {"a": of_first, "b": of_first | of_second, "c": of_second}
            pk_order, sk_order = rng.choices(["ASC", "DESC"], k=2)
            statement = (f"SELECT * FROM {table} WHERE pk IN ['b', 'a'] AND {first} OR {second} AND "
                         f"(pk = 'c' OR pk = 'b') ORDER BY pk {pk_order}, sk {sk_order}")
            wanted = [item(pk=pk, sk=sk) for pk in sorted(allowed, reverse=pk_order == "DESC")
                      for sk in sorted(allowed[pk], reverse=sk_order == "DESC")]
            limit = rng.choice([1, 3, 7])
            found = list(pages(client, statement, Limit=limit))
            assert sum(found, []) == wanted and all(len(page) == limit for page in found[:-1]), statement
            statement = statement.partition("ORDER BY")[0] + f"ORDER BY sk {sk_order}, pk {pk_order}"
            wanted.sort(key=lambda each: [typed(key) for key in keys].index(each["sk"]), reverse=sk_order == "DESC")
            assert selected(client, statement, Limit=limit) == wanted, statement


def test_filters_long_lists_and_tokens(cluster):
    client = grid(cluster, "lists", range(50), v=1)
    even, many = list(range(0, 50, 2)), list(range(100))
    for where, keys in {f"sk IN {even}": even, "(sk = 1 OR v = 1)": range(50), "NOT sk > 1": [0, 1], "sk IN [v]": [1],
                        "sk <> 1 AND sk < 3": [0, 2], "sk > 'text'": [], "pk = 'b'": [],
                        " AND ".join([f"sk IN {many}"] * 12): range(50)}.items():
        found = selected(client, f"SELECT sk FROM lists WHERE {where} AND pk = 'a' ORDER BY sk", Limit=20)
        assert found == [item(sk=key) for key in keys], where
    two = "SELECT sk FROM lists WHERE pk = 'a' AND sk IN [40, 45]"
    assert client.ExecuteStatement(Statement=two, Limit=2, ReturnConsumedCapacity="TOTAL") == {
        "Items": [item(sk=40), item(sk=45)], "ConsumedCapacity": {"TableName": "lists", "CapacityUnits": 1}}
    between = client.ExecuteStatement(Statement="SELECT * FROM lists WHERE pk = 'a'", Limit=43)["NextToken"]
    assert selected(client, two, NextToken=between) == [item(sk=45)]
    for token in between, "AAAA", "?":
        assert refusal(client, two.replace("'a'", "'b'"), NextToken=token) == "Invalid NextToken"
    assert len(selected(client, "SELECT * FROM lists WHERE pk = 'a' OR sk = 1", Limit=40)) == 52
    for rest in "ORDER BY pk", "WHERE pk IN ['a', 'b'] ORDER BY sk", "WHERE pk = 'a' ORDER BY v, sk":
        assert "ORDER BY" in refusal(client, f"SELECT * FROM lists {rest}")


def test_a_range_can_exceed_its_share_of_a_page(cluster):
    client = grid(cluster, "large", range(10), text="x" * 200_000)
    for is_consistent, order in itertools.product([False, True], ["ASC", "DESC"]):
        statement = f"SELECT sk FROM large WHERE pk = 'a' AND (sk < 3 OR sk IN [6, 7, 9, 10]) ORDER BY sk {order}"
        assert selected(client, statement, ConsistentRead=is_consistent) == [
            item(sk=key) for key in sorted([0, 1, 2, 6, 7, 9], reverse=order == "DESC")]
        statement = f"SELECT pk, sk FROM large WHERE pk IN ['a', 'b', 'c'] ORDER BY sk {order}, pk"
        assert selected(client, statement, ConsistentRead=is_consistent) == [
            item(pk=pk, sk=sk) for sk in sorted(range(10), reverse=order == "DESC") for pk in "abc"]


def test_a_consistent_select_of_one_partition_key_sees_whole_transactions(cluster):
    def write():
        writer = Client(cluster.nodes[0])
        for number in range(150):
            writer.TransactWriteItems(TransactItems=[
                {"Put": {"TableName": "whole", "Item": item(pk="a", sk=key, v=number)}} for key in (0, 198)])

    client = grid(cluster, "whole", [0, 1, 198], v=0)
    statement = f"SELECT v FROM whole WHERE pk = 'a' AND sk IN {list(range(0, 200, 2))}"
    with ThreadPoolExecutor(1) as pool:
        writing = pool.submit(write)
        while not writing.done():
            first, last = selected(client, statement, ConsistentRead=True, Limit=2)
            assert first == last
        writing.result()


def test_an_index_with_several_key_attributes(cluster):
    client = Client(cluster.nodes[0])
    schema = [{"AttributeName": name, "KeyType": "HASH" if name in "pq" else "RANGE"} for name in "pqrs"]
    client.create("wide", ["id"], dict.fromkeys(["id", *"pqrs"], "N"),
                  GlobalSecondaryIndexes=[{**index("four", projection="KEYS_ONLY"), "KeySchema": schema}])
    client.put_all("wide", [item(id=number, price=1, **dict(zip("pqrs", bits)))
                            for number, bits in enumerate(itertools.product([0, 1], repeat=4))])
    wait_until(lambda: len(selected(client, "SELECT id FROM wide.four")) == 16, "the index has all items")
    for rest, ids in {"p = 0 AND q = 1 ORDER BY r DESC, s DESC": [7, 6, 5, 4],
                      "p = 0 AND q = 0 AND r = 1 ORDER BY r, s DESC": [3, 2],
                      "p IN [0, 1] AND q IN [0, 1] AND r = 1 AND s > 0 ORDER BY p DESC, q": [11, 15, 3, 7]}.items():
        page = next(pages(client, f"SELECT id FROM wide.four WHERE {rest}", Limit=len(ids)))
        assert page == [item(id=number) for number in ids], rest
    for names, descending in itertools.product(["rspq", "rpsq", "rpqs", "prsq", "prqs"], ["", "p", "qrs", "rs"]):
        order = ", ".join(name + " DESC" * (name in descending) for name in names)
        ids = sorted(range(16), key=lambda n: [(n >> "srqp".index(name) & 1) ^ (name in descending) for name in names])
        statement = f"SELECT id FROM wide.four WHERE p IN [0, 1] AND q IN [0, 1] ORDER BY {order}"
        for limit in 1, 5:
            assert selected(client, statement, Limit=limit) == [item(id=number) for number in ids], order
    assert len(selected(client, "SELECT id FROM wide.four WHERE p = 0 AND price IS MISSING")) == 8
    keyed = "FROM wide.four WHERE p = 0 AND q = 0"
    for order in "s", "s, r", "r, s DESC":
        assert "ORDER BY" in refusal(client, f"SELECT * {keyed} ORDER BY {order}")
    for statement in f"SELECT price {keyed}", "SELECT id, price.net FROM wide.four", f"SELECT * {keyed} AND price = 1":
        assert "does not project [price]" in refusal(client, statement)


def test_the_grammar(cluster):
    client = grid(cluster, "grammar", [1], text="-- /*")
    changed = selected(client, "/**/FROM grammar -- it's ?\r\nWHERE pk = ? AND sk = .1e1 SET v = ? /*/ ? */ "
                               "RETURNING MODIFIED NEW *; --", Parameters=[typed("a"), typed(True)])
    assert changed == [item(v=True)]
    for where, count in {"text = '-- /*'": 3, "v IS BOOL": 1, "text IS NOT STRING": 0, "sk > -.5": 3,
                         "attribute_exists(v) = TRUE": 1, "begins_with(pk, 'a') = FALSE": 2, "EXISTS(v) <> FALSE": 1,
                         }.items():
        assert len(selected(client, f"SELECT * FROM grammar WHERE {where}")) == count, where
    for rest in "/* WHERE pk = 'a'", "/*/", "# note", "WHERE v IS NOTHING":
        assert "well formed" in refusal(client, f"SELECT * FROM grammar {rest}")
    assert "Syntax error" in client.error_of("Scan", TableName="grammar", ProjectionExpression="v -- note").message


def test_a_merge_holds_a_bounded_number_of_large_items(cluster):
    client = Client(cluster.nodes[0])
    client.create("broad", ["pk", "sk"], {"pk": "N", "sk": "N"})
    client.put_all("broad", [item(pk=number, sk=-number, text="x" * 400_000) for number in range(64)])
    statement = "SELECT pk FROM broad WHERE pk IN {} ORDER BY sk, pk"
    assert next(pages(client, statement.format(list(range(50))), Limit=2)) == [item(pk=49), item(pk=48)]
    assert "24 MiB" in refusal(client, statement.format(list(range(64))))


def test_an_integer_may_have_an_exponent(cluster):
    def count(limit):
        try:
            return client.send("Scan", b'{"TableName": "floats", "Limit": %s}' % limit.encode())["Count"]
        except ApiError as error:
            return error.name

    client = grid(cluster, "floats", range(10))
    for limit, wanted in {"1.0E3": 30, "1.2e+1": 12, "2E1": 20, "250.0e-2": 2, "7.9": 7, "0.5e1": 5,
                          "5.0e-1": "ValidationException", "-1.0e1": "ValidationException",
                          "1.0e19": "SerializationException", "1.0e999": "SerializationException"}.items():
        assert count(limit) == wanted, limit


if __name__ == "__main__":
    sys.exit(run_tests_on(Cluster(3, dynamodb=True), globals()))
