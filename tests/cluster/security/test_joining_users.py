"""A node cannot join without the users that the members have from their configuration."""

import subprocess
import sys
import tempfile

from harness import WAIT_SECONDS, Cluster, run_tests, wait_until


def test_a_new_node_needs_the_password_of_the_members():
    with Cluster(1, start=False, room=1) as cluster, tempfile.TemporaryDirectory() as folder:
        member = cluster.nodes[0]
        member.environment = {"GRAMME_REQUIREPASS": "ours"}
        member.start()
        wait_until(lambda: "event=ready" in member.log_text(), "the member is ready")
        new = cluster.add_node([member])

        done = subprocess.run([new.binary, "init", f"{new.host}:{new.port}", "--join", member.config, "--folder",
                               f"{folder}/new"], capture_output=True, text=True, timeout=WAIT_SECONDS, check=False)
        assert done.returncode == 3 and "GRAMME_REQUIREPASS" in done.stderr, done.stderr

        for environment in {}, {"GRAMME_REQUIREPASS": "another"}:
            new.environment = environment
            new.start()
            assert new.process.wait(WAIT_SECONDS) == 3
        assert new.log_text().count("different password") == 2

        new.environment = member.environment
        new.start()
        wait_until(lambda: "not a member yet" in new.log_text(), "the node waits to be admitted")


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
