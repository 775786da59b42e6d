"""Sends the same Redis commands to earlier releases and to this build. changes.py lists what may differ."""

import re
import sys
import types

import changes
import same_replies
from commands.test_roles import ask_from, roles
from comparison import FIRST_SEED, Comparison, Difference
from differential import Generator, RecentGenerator, ask, ask_unless_refused, in_scripts, told_by_scripts
from generated_recent import RECENT
from harness import ReplyError, run_tests, wait_until
from support.command_examples import ON_KEYS, WITHOUT_KEYS

BATCHES = 120
LATEST_REDIS = types.SimpleNamespace(name="redis", version=(8, 8), has=lambda **since: "redis" in since)
# Only these replies depend on a clock, on chance or on a hash table. They get the allowances of same_replies.py.
VARYING = re.compile(r"H?P?(TTL|EXPIRETIME)|SPOP|.RAND.*|RANDOMKEY|XADD|XPENDING|DUMP|KEYS|SCAN")
# These describe one process, so only the types and the names in their replies are compared.
OF_PROCESS = re.compile(r"hello|time|client (id|list|info)|slowlog|memory|acl (genpass|log)|object idle|"
                        r"cluster (?!keyslot|count|getkeys)|sentinel|gramme\.(members|explain|h?get|put|del|hset)")
# These rank the recent load of one process. Their counts decay, so the number of entries depends on timing too.
RANKINGS = re.compile(r"hotkeys get|gramme\.load")
# inventory() compares these lists, and a histogram depends on timing. The last two reach outside the cluster.
LEFT_OUT = re.compile(r"command$|command (list|count)|config get|info|latency hist|gramme\.backup|gramme\.members seek")


def is_same(command, old, new):
    """Programs depend on the code of an error, and not on its wording."""
    if isinstance(old, ReplyError) and isinstance(new, ReplyError):
        return str(old).split()[0] == str(new).split()[0]
    if command[0].upper() == "XINFO":
        return same_replies.same_but_for_times(command, new, old)
    return repr(old) == repr(new) or VARYING.fullmatch(command[0].upper()) and same_replies.is_same(command, new, old)


def unpacked(commands, olds, news):
    """Pairs the commands of a transaction with their own replies."""
    queued = []
    for command, old, new in zip(commands, olds, news, strict=True):
        queued = [] if command == ["MULTI"] else queued + [command] * (new == "QUEUED")
        if command == ["EXEC"] and queued and isinstance(old, list) and isinstance(new, list):
            yield from zip(queued, old, new, strict=True)
        else:
            yield command, old, new


def compare(comparison, label, commands, get_replies):
    comparison.requests += len(commands)
    news = get_replies(comparison.new)
    for release, cluster in comparison.old.items():
        for command, old, new in unpacked(commands, get_replies(cluster), news):
            if not is_same(command, old, new):
                comparison.judge(release, Difference(f"{command[0].upper()} {command[1:]} ({label})", old, new))


def from_empty(node, protocol, commands):
    before = [["HELLO", str(protocol)], ["FLUSHALL"], ["FUNCTION", "FLUSH"], ["SLOWLOG", "RESET"]]
    return wait_until(lambda: ask_unless_refused(node.port, before + commands), "it is served")[len(before):]


def test_generated_commands():
    with Comparison(changes.OF_COMMANDS, nodes=3) as comparison:
        for seed in range(FIRST_SEED, FIRST_SEED + BATCHES):
            sent = (RecentGenerator(seed, LATEST_REDIS, RECENT) if seed % 5 == 0 else Generator(seed)).batch()
            groups = [[command] for command in sent]
            if seed % 5 == 1:
                groups, sent = in_scripts(comparison.new.nodes[0].port, sent)
            compare(comparison, f"seed {seed}", sum(groups, []),
                    lambda cluster: told_by_scripts(groups, from_empty(cluster.nodes[seed % 3], 2 + seed % 2, sent)))


def outline(reply):
    if isinstance(reply, tuple) and reply[0] == "map":
        return {name: outline(value) for name, value in reply[1]}
    if isinstance(reply, (list, tuple)):
        return [outline(part) for part in reply]
    return reply if isinstance(reply, ReplyError) else type(reply).__name__


def first_entries(outlined):
    if isinstance(outlined, dict):
        return {name: first_entries(value) for name, value in outlined.items()}
    return outlined[:1] if isinstance(outlined, list) else outlined


def comparable_part(text, reply):
    if RANKINGS.match(text):
        return first_entries(outline(reply))
    return outline(reply) if OF_PROCESS.match(text) else reply


def test_an_example_of_every_command():
    values = [["SET", "1"], ["HSET", "m", "1"], ["SADD", "m"], ["ZADD", "1", "m"], ["RPUSH", "m"],
              ["XADD", "1-1", "m", "v"]]
    examples = [[*([name, key, *rest] for key in ("KEY", "OWN")), example]
                for example in ON_KEYS for name, *rest in values]
    examples += [[example] for example in WITHOUT_KEYS if not LEFT_OUT.match(" ".join(example))]
    examples += [[["MULTI"], ["SUBSCRIBE", "c"], ["EXEC"]],
                 [["EVAL", "math.randomseed(1) return math.random(1000)", "0"]]]
    with Comparison(changes.OF_EXAMPLES) as comparison:
        for commands in examples:
            text = " ".join(commands[-1])
            protocol = 2 if "subscribe" in str(commands).lower() else 3
            compare(comparison, f"after {commands[0][0]}", commands[-1:],
                    lambda cluster: [comparable_part(text, from_empty(cluster.nodes[0], protocol, commands)[-1])])


def inventory(cluster):
    """The commands with their arities, flags and keys, the settings with their defaults, and the fields of INFO."""
    node = cluster.nodes[0]
    commands, settings, info = ask(node.port, [["COMMAND"], ["CONFIG", "GET", "*"], ["INFO", "all"]])
    found = {f"COMMAND {each[0].decode()}": each[1:9] for command in commands for each in (command, *command[9])}
    for name, value in zip(settings[::2], settings[1::2]):
        is_own = re.fullmatch(rb".*-id|.*port|listen-.*|data|dir|unix-?socket", name)
        found[f"CONFIG {name.decode()}"] = "present" if is_own else value
    fields = re.findall(r"(?m)^(\w+):", info.decode())
    return found | {f"INFO {name}": "present" for name in fields if "stat_" not in name}


def test_no_command_setting_or_field_is_removed_or_changed():
    with Comparison(changes.OF_INVENTORY) as comparison:
        new = inventory(comparison.new)
        for release, cluster in comparison.old.items():
            for name, old in inventory(cluster).items():
                if old != new.get(name):
                    comparison.judge(release, Difference(name, old, new.get(name)))


def receivers(cluster, channel):
    with cluster.nodes[0].connect() as subscriber:
        subscriber.command("SUBSCRIBE", channel)
        return cluster.nodes[0].ask("PUBLISH", channel, "text")


def test_sentinel():
    def masters(cluster):
        return {str(ask_from("127.0.1.1", node, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "m")) for node in cluster.nodes}

    with Comparison(changes.OF_SENTINEL, nodes=3) as comparison:
        for each in comparison.new, *comparison.old.values():
            wait_until(lambda: len(found := masters(each)) == 1 and "None" not in found, "the nodes agree")
        for host, label in ("127.0.1.1", "has asked"), ("127.0.1.2", "has not asked"):
            compare(comparison, label, [["ROLE"]], lambda cluster: [roles(cluster, host)])
        for channel in "news", "+1555", "slave", "+switch-master", "failover-end":
            compare(comparison, "subscribed", [["PUBLISH", channel]], lambda cluster: [receivers(cluster, channel)])


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
