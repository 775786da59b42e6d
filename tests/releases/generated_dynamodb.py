"""Generated requests of the DynamoDB API. Each is an operation and its fields."""

import copy
import random

from dynamodb.test_dynamodb_data import EVERY_TYPE
from dynamodb.test_partiql import COMPARISONS, random_condition
from dynamodb.test_service_model import item_requests, structures, table_requests
from support.dynamodb_client import definitions, index, item, key_schema, typed

ARN = "arn:aws:dynamodb:local:000000000000:table/"
SORT_KEYS = [-1, 0, 1, 2, 10]
VALUES = [*EVERY_TYPE.values(), *map(typed, [0, 1, 1, 2, -5, "", "a", "ab", [1, "a"], {"v": 1}, {"a"}, True, None])]
PATHS = ["v", "v", "v", "w", "w", "g", "l", "w.v", "w[0]", "w.l[1]", "absent"]
LITERALS = ["1", "2", "-1", "1.50", "'a'", "''", "TRUE", "NULL", "[1, 'a']", "{'v': 1}", "<<'a', 'b'>>"]
ODD_VALUES = [None, "", "other", 0, -1, 2, 2.5, 1.5e16, True, [], {}, ["other"], [{}]]
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}


class Generator:
    """Requests on the few items of one table, most of them valid."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.table = f"table{seed}"
        self.values = {}

    def any(self, *choices):
        return self.random.choice(choices)

    def some(self, **fields):
        """Each field is a function, or its choices."""
        return {name: field() if callable(field) else self.any(*field)
                for name, field in fields.items() if self.random.random() < 0.35}

    def several(self, make):
        return [make() for _ in range(self.random.randint(1, 3))]

    def key(self):
        if self.random.random() < 0.03:
            return self.any(item(pk="", sk=1), item(pk="a"), item(pk=1, sk=1))
        return item(pk=self.any(*"abc"), sk=self.any(*SORT_KEYS))

    def item(self):
        return {**self.key(), "v": self.any(*VALUES), **self.some(w=VALUES, g=[typed("a"), typed("b")], l=VALUES[7:12])}

    def value(self, value=None):
        name = f":{len(self.values)}"
        self.values[name] = value or self.any(*VALUES)
        return name

    def fill(self, *templates):
        """@ stands for a path, ~ for a comparison, $ for a value, and % for a literal of PartiQL."""
        parts = {"@": lambda: self.any(*PATHS), "~": lambda: self.any(*COMPARISONS, "<>"), "$": self.value,
                 "%": lambda: self.any(*LITERALS)}
        return "".join(parts[letter]() if letter in parts else letter for letter in self.any(*templates))

    def condition(self):
        if self.random.random() < 0.3:
            return f"({self.condition()} {self.any('AND', 'OR', 'OR NOT')} {self.condition()})"
        return self.fill("@ ~ $", "@ ~ @", "@ IN ($, $)", "@ BETWEEN $ AND $", "size(@) ~ $", "contains(@, $)",
                         "begins_with(@, $)", "attribute_exists(@)", "attribute_not_exists(@)", "attribute_type(@, $)")

    def update(self):
        return self.fill("SET @ = $", "SET v = $, w = @", "SET @ = @ + $", "SET @ = if_not_exists(@, $)", "REMOVE @",
                         "SET @ = list_append(@, $)", "ADD @ $", "DELETE @ $", "SET v = $ REMOVE w", "SET sk = $")

    def projection(self):
        return self.fill("@", "pk, @", "@, @")

    def finish(self, **fields):
        values, self.values = self.values, {}
        return {"TableName": self.table, **fields, **({"ExpressionAttributeValues": values} if values else {})}

    def action(self, kind):
        if kind == "Get":
            return self.finish(Key=self.key(), **self.some(ProjectionExpression=self.projection))
        fields = {"Item": self.item()} if kind == "Put" else {"Key": self.key()}
        if kind == "Update":
            fields["UpdateExpression"] = self.update()
        if kind == "ConditionCheck" or self.random.random() < 0.3:
            fields["ConditionExpression"] = self.condition()
        return self.finish(**fields, **self.some(ReturnValuesOnConditionCheckFailure=["ALL_OLD"]))

    def page(self, **fields):
        return self.finish(**fields, **self.some(FilterExpression=self.condition, ProjectionExpression=self.projection,
                                                 Limit=[1, 2, 5]))

    def query(self):
        name, first, second = self.any((None, "pk", "sk"), ("by_l", "pk", "l"), ("by_g", "g", "sk"))
        condition = f"{first} = {self.value(typed(self.any(*'ab')))}"
        if self.random.random() < 0.5:
            condition += f" AND {second} {self.any(*COMPARISONS)} {self.value(typed(self.any(*SORT_KEYS)))}"
        more = {"IndexName": name} if name else self.some(ExclusiveStartKey=self.key, ConsistentRead=[True])
        return self.page(KeyConditionExpression=condition, **more, **self.some(ScanIndexForward=[False]))

    def filter(self):
        return self.fill("", "", "", " AND @ ~ %", " AND @ IS MISSING", " AND @ IS NOT NULL", " AND contains(@, %)")

    def statement(self, *verbs):
        pk, sk = self.any(*"abc"), self.any(*SORT_KEYS)
        where = f"WHERE pk = '{pk}' AND sk = {sk}{self.filter()}"
        change = self.any("SET @ = %", "SET @ = %", "SET v = v + %", "SET v = v-%", "REMOVE @", "SET @ = set_add(@, %)")
        forms = {"SELECT": f"SELECT {self.any('*', '@, sk')} FROM {self.table} {where}",
                 "INSERT": f"INSERT INTO {self.table} VALUE {{'pk': '{pk}', 'sk': {sk}, 'v': %}}",
                 "UPDATE": f"UPDATE {self.table} {change} {where}{self.any('', '', ' RETURNING ALL NEW *')}",
                 "DELETE": f"DELETE FROM {self.table} {where}"}
        return {"Statement": self.fill(forms[self.any(*verbs)])}

    def statements(self):
        verbs = self.any(["SELECT"], ["INSERT", "UPDATE", "DELETE"])
        return self.several(lambda: self.statement(*verbs))

    def select(self):
        source, key = self.any((self.table, "pk"), (self.table, "pk"), (f"{self.table}.by_g", "g"))
        keys = self.any(f"{key} = 'a'", f"{key} IN ['b', 'a']", "v IS NOT MISSING")
        terms = [name + self.any("", " DESC") for name in self.any([], [], [key], ["sk"], [key, "sk"], ["sk", key])]
        return {"Statement": f"SELECT {self.fill('*', '*', 'pk, sk, @')} FROM {source} WHERE {keys} AND "
                             f"{random_condition(self.random, SORT_KEYS, 1)[0]}{self.filter()}"
                             + (" ORDER BY " + ", ".join(terms) if terms else "")}

    def request(self):
        def write(kind, *returned):
            return self.action(kind) | self.some(ReturnValues=["ALL_OLD", *returned],
                                                 ReturnItemCollectionMetrics=["SIZE"])

        def transaction(*kinds):
            return {"TransactItems": [{kind: self.action(kind)} for kind in self.several(lambda: self.any(*kinds))]}

        def batched():
            return self.any({"PutRequest": {"Item": self.item()}}, {"DeleteRequest": {"Key": self.key()}})

        operation, make = self.any(
            ("PutItem", lambda: write("Put")), ("DeleteItem", lambda: write("Delete")),
            *[("UpdateItem", lambda: write("Update", "ALL_NEW", "UPDATED_OLD", "UPDATED_NEW"))] * 2,
            ("GetItem", lambda: self.action("Get")), ("Query", self.query),
            ("Scan", lambda: self.page(**self.any({}, {"IndexName": "by_g"}, {"Segment": 1, "TotalSegments": 2},
                                                  {"Select": "COUNT"}, {"ExclusiveStartKey": self.key()}))),
            ("BatchWriteItem", lambda: {"RequestItems": {self.table: self.several(batched)}}),
            ("BatchGetItem", lambda: {"RequestItems": {self.table: {"Keys": self.several(self.key)}}}),
            ("TransactWriteItems", lambda: transaction("Put", "Update", "Delete", "ConditionCheck")),
            ("TransactGetItems", lambda: transaction("Get")), ("ExecuteStatement", self.select),
            ("ExecuteStatement", lambda: self.statement("SELECT", "INSERT", "UPDATE", "DELETE")),
            ("BatchExecuteStatement", lambda: {"Statements": self.statements()}),
            ("ExecuteTransaction", lambda: {"TransactStatements": self.statements()}))
        return operation, make() | self.some(ReturnConsumedCapacity=["TOTAL", "INDEXES"])

    def creation(self):
        return creation(self.table, KeySchema=key_schema("pk", "sk"),
                        AttributeDefinitions=definitions(pk="S", sk="N", g="S", l="N"),
                        LocalSecondaryIndexes=[index("by_l", "pk", "l", projection="KEYS_ONLY")],
                        GlobalSecondaryIndexes=[index("by_g", "g", "sk", projection=self.any("ALL", "KEYS_ONLY"))])


def creation(name, **fields):
    return {"TableName": name, "KeySchema": key_schema("id"), "AttributeDefinitions": definitions(id="S"),
            "BillingMode": "PAY_PER_REQUEST", "StreamSpecification": STREAM,
            "Tags": [{"Key": "gramme:buckets", "Value": "2"}], **fields}


def structure_at(request, path):
    for step in path:
        if step == "*":
            step = 0 if isinstance(request, list) else next(iter(request))
        elif step not in request:
            return None
        request = request[step]
    return request


def odd_requests():
    """Gives each parameter of the service model each odd value, in a request on the table `model`."""
    examples = table_requests({"TableArn": ARN + "model", "LatestStreamArn": "STREAM_ARN"}) | item_requests()
    examples["UpdateTable"].append({"TableName": "model", "SSESpecification": {}, "DeletionProtectionEnabled": False})
    for (operation, *path), members in structures():
        if operation not in examples and not path:
            yield operation, {"TableName": "model"}, ""
        for example in examples.get(operation, []):
            for member in members if structure_at(example, path) is not None else []:
                for value in ODD_VALUES:
                    request = copy.deepcopy(example)
                    structure_at(request, path)[member] = value
                    yield operation, request, ".".join([*path, member])


def large_requests(table):
    """Requests near the limits on sizes."""
    keys = [item(id=str(number)) for number in range(15)]
    items = [key | item(v="x" * 300_000) for key in keys]
    puts = "BatchWriteItem", {"RequestItems": {table: [{"PutRequest": {"Item": each}} for each in items]}}
    yield "TransactWriteItems", {"TransactItems": [{"Put": {"TableName": table, "Item": each}} for each in items]}
    yield puts
    yield "Scan", {"TableName": table, "ProjectionExpression": "id"}
    yield "BatchGetItem", {"RequestItems": {table: {"Keys": keys, "ProjectionExpression": "id"}}}
    for kind, fields in {"Get": {"ProjectionExpression": "id"}, "Update": {"UpdateExpression": "SET w = id"},
                         "ConditionCheck": {"ConditionExpression": "attribute_exists(v)"}, "Delete": {}}.items():
        yield ("TransactGetItems" if kind == "Get" else "TransactWriteItems",
               {"TransactItems": [{kind: {"TableName": table, "Key": key, **fields}} for key in keys]})
    yield puts
    yield "BatchWriteItem", {"RequestItems": {table: [{"DeleteRequest": {"Key": key}} for key in keys]}}
    for size in 409_596, 409_597:
        yield "PutItem", {"TableName": table, "Item": item(id="a", v="x" * size)}
    for size in 2048, 2049:
        yield "PutItem", {"TableName": table, "Item": item(id="x" * size)}
