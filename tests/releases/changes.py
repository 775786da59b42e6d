"""The deliberate differences between this build and earlier releases. CHANGELOG.md must mention each one that a
working program can notice. Keep the patterns narrow, so that they hide no other difference."""

from comparison import Change

FROM_0_6 = ("0.6.0",)

# --- Redis ------------------------------------------------------------------------------------------------------------

OF_COMMANDS = [
    Change(FROM_0_6, "OBJECT IDLETIME fails, because it ignored reads", r"^OBJECT \['IDLETIME', ", old=r"^\d+$",
           new="^ERR OBJECT IDLETIME and FREQ are not supported"),
]

OF_EXAMPLES = [
    Change(FROM_0_6, "OBJECT IDLETIME fails, because it ignored reads", r"^OBJECT \['idletime', ", old="^int$",
           new="^ERR OBJECT IDLETIME and FREQ are not supported"),
    Change(FROM_0_6, "MSETEX and CLIENT CAPA are new", r"^(MSETEX |CLIENT \['capa')", old="^ERR unknown "),
    Change(FROM_0_6, "HELLO has the node's zone", "^HELLO ",
           check=lambda old, new: new == {**old, b"availability_zone": "bytes"}),
    Change(FROM_0_6, "COMMAND DOCS describes the arguments", r"^COMMAND \['docs', ", new="b'arguments'"),
    Change(FROM_0_6, "a replica of a collection no longer ends with the field has-pages", "^GRAMME.EXPLAIN ",
           check=lambda old, new: old == [*new[:-1], [replica + ["bytes", "int"] for replica in new[-1]]]),
]

OF_INVENTORY = [
    Change(FROM_0_6, "the fields that described the collections of 0.2.0 are gone",
           "^INFO gramme_(large_(commands|elements|clearing|floors|orders(_built|_bytes)?)"
           "|collections_convert(ing|ed))$", new="^None$"),
    Change(FROM_0_6, "GRAMME.KEYSPACES takes WITHDEFAULTS", r"^COMMAND gramme\.keyspaces$",
           check=lambda old, new: new == [-1, *old[1:]]),
    Change(FROM_0_6, "a joining node first asks for a challenge", r"^COMMAND gramme\.members\|seek$",
           check=lambda old, new: new == [-2, *old[1:]]),
    Change(FROM_0_6, "the tables of a new cluster grow", "^CONFIG dynamodb-tables-grow$", old="no", new="yes"),
    Change(FROM_0_6, "a node that has had data stops if it finds none", "^CONFIG empty-folder$", old="refill",
           new="auto"),
    Change(FROM_0_6, "the cluster notices when regular backups stop", "^CONFIG backup-max-age$", old="0", new="auto"),
]

OF_SENTINEL = []

# --- DynamoDB ---------------------------------------------------------------------------------------------------------

OF_ITEMS = [
    Change(FROM_0_6, "a read of a local index pays for the items that it fetches",
           r'"IndexName": "by_l".* -> \.ConsumedCapacity\.(Table\.)?CapacityUnits$', check=lambda old, new: new > old),
]

OF_SIZES = []

OF_PARAMETERS = [
    Change(FROM_0_6, "the streams of deleted tables are listed for a day",
           r"^ListStreams .* -> \.(Streams|LastEvaluatedStreamArn)$", new="^str$|'TableName': 'model'"),
]
