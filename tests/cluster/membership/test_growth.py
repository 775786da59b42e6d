"""One node becomes three, five, eight and four while clients go on, and one that was killed for good is replaced."""

import sys
import time

from harness import WAIT_SECONDS, Cluster, run_tests, wait_until
from support.members import (assert_even, check, commit, grow, read_all, replace_dead, shrink, stage, told,
                             wait_for_newcomers, wait_settled)
from workloads.history import IN_DOUBT, OK, Load, availability, lost_writes, phantoms, resurrections

PARTITIONS = 64


def storage(kind):
    return {"partitions": PARTITIONS, **newcomer_settings(kind)}


def newcomer_settings(kind):
    return {"storage": kind, "deadline-ms": 10000}  # a busy machine takes its time over a disk


class Growing:
    """A load on a cluster whose nodes come and go, and what must hold whenever it is at rest."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.load = Load(cluster, 60, workers=16, retries=True)

    def use(self, members):
        self.load.lives += [0] * (len(self.cluster.nodes) - len(self.load.lives))
        self.load.nodes = [node.index for node in members]

    def at_rest(self, members, check_exit=True):
        self.use(members)
        if check_exit:
            check(members[0])
        assert_even(members[-1])
        history = [operation for operation in list(self.load.history) if operation.end is not None]
        keys = [operation.key for operation in history if operation.name == "SET" and operation.outcome == OK]
        deleted = {operation.key for operation in list(self.load.history) if operation.name == "DEL"}
        kept = [key for key in keys if key not in deleted]
        found = read_all(members[0], kept, min(3, len(members)))
        also_deleted = {operation.key for operation in list(self.load.history) if operation.name == "DEL"}
        lost = [key for key in kept if found[key] != key and key not in also_deleted]
        assert not lost, lost[:5]

    def finish(self, members):
        history = self.load.stop()
        keys = [operation.key for operation in history if operation.name == "SET"]
        final = read_all(members[0], keys, min(3, len(members)))
        assert not lost_writes(history, final)
        assert not resurrections(history, final)
        assert not phantoms(history, final)
        return history


def was_taken_along(operation, killed, missed):
    """A DEL that another member forwarded to the one that was killed, before it missed that one: nobody can tell
    whether it was done."""
    ran_beside = operation.start < missed and killed < operation.end
    return operation.name == "DEL" and operation.outcome == IN_DOUBT and ran_beside


def live_through(kind):
    with Cluster(1, room=12, settings=storage(kind)) as cluster:
        members = list(cluster.nodes)
        growing = Growing(cluster)
        for count in (2, 2, 3):
            members += grow(cluster, members, count, newcomer_settings(kind))
            growing.at_rest(members)
        leavers = members[-4:]
        growing.use(members[:-4])
        growing.load.drain()
        members = shrink(members, leavers)
        growing.at_rest(members)
        dead = members[1]
        growing.use([node for node in members if node is not dead])
        growing.load.lives[dead.index] += 1
        growing.load.drain()
        killed = time.monotonic()
        dead.kill()
        wait_until(lambda: not any(all(m["reachable"] for m in told(node)["members"])
                                   for node in members if node is not dead), "it is missed")
        missed = time.monotonic()
        members = replace_dead(cluster, members, dead, newcomer_settings(kind))
        growing.at_rest(members)
        history = growing.finish(members)
        figures = availability(history)
        print(f"     {kind}: {figures}")
        failed = [operation for operation in history if operation.outcome != OK and
                  not was_taken_along(operation, killed, missed)]
        assert not failed, [(operation.name, operation.detail, operation.first_failure,
                             f"{operation.start - killed:.3f} s after the kill") for operation in failed][:10]
        dead.start()
        assert dead.process.wait(WAIT_SECONDS) == 3, dead.log_text()[-1500:]
        assert "a new node-id and an empty data folder" in dead.log_text()


def test_growth_shrinking_and_replacement_in_memory():
    live_through("memory")


def test_growth_shrinking_and_replacement_on_disk():
    live_through("rocksdb")


def test_a_change_goes_on_through_crashes():
    """Each member and the newcomer is killed once and started again while one joins and another leaves."""
    with Cluster(4, room=1, settings=storage("rocksdb")) as cluster:
        members = list(cluster.nodes)
        growing = Growing(cluster)
        wait_until(lambda: sum(operation.outcome == OK for operation in list(growing.load.history)) > 200, "keys")
        newcomer = cluster.add_node(members[:2], newcomer_settings("rocksdb"))
        newcomer.start()
        wait_for_newcomers(members, [newcomer])
        leaver = members[3]
        stage(members[0], "join", newcomer.id)
        stage(members[0], "leave", leaver.id)
        growing.use(members[:3])
        version = commit(members[1])
        for node in (newcomer, members[0], leaver, members[1], members[2]):
            time.sleep(0.3)
            if not node.is_running():
                continue  # the leaver, if it was quick
            growing.use([member for member in members[:3] if member is not node])
            node.kill()
            growing.load.lives[node.index] += 1
            node.start()
            if node is not leaver:
                cluster.wait_ready(nodes=[node])
        members = members[:3] + [newcomer]
        wait_settled(members[0], version)
        assert leaver.process.wait(WAIT_SECONDS) in (0, 3), leaver.log_text()[-1500:]
        cluster.wait_ready(nodes=members)
        growing.at_rest(members)
        growing.finish(members)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
