"""From nothing to a cluster by what `gramme init` and `gramme cert` make and say: what it prints is typed as it is."""

import os
import pathlib
import re
import shlex
import socket
import ssl
import stat
import subprocess
import sys
import tempfile

from harness import BINARY, Resp, die_with_parent, free_ports, run_tests, wait_until


class Desk:
    """A folder to work in, and the nodes that were started there."""

    def __init__(self):
        self.folder = tempfile.TemporaryDirectory(prefix="gramme-test-")
        self.nodes = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for node in self.nodes:
            node.kill()
            node.wait()
        self.folder.cleanup()

    def path(self, *names):
        return os.path.join(self.folder.name, *names)

    def run(self, *words, code=0):
        done = subprocess.run([BINARY, *words], cwd=self.folder.name, capture_output=True, text=True, timeout=60, check=False)
        assert done.returncode == code, (words, done)
        return done.stdout if code == 0 else done.stderr

    def type(self, printed, what):
        """The commands among the lines that were printed, which begin with these words."""
        found = [shlex.split(line, comments=True) for line in printed.splitlines() if line.strip().startswith(what)]
        assert found, printed
        return [words[1:] for words in found]

    def start(self, printed):
        for words in self.type(printed, "gramme server"):
            with open(self.path("log"), "ab") as log:
                self.nodes.append(subprocess.Popen([BINARY, *words], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                   preexec_fn=die_with_parent))


def addresses(count):
    """They are ports of one machine here."""
    base = free_ports(count)
    return [f"127.0.0.1:{base + number}" for number in range(count)]


def test_a_cluster_by_copy_and_paste():
    with Desk() as desk:
        where = addresses(3)
        printed = desk.run("init", *where, "--folder", "my cluster")
        desk.start(printed)
        for words in desk.type(printed, "gramme cluster wait-healthy"):
            assert "healthy: 3 members" in desk.run(*words)
        with Resp(int(where[0].split(":")[1])) as one, Resp(int(where[2].split(":")[1])) as other:
            assert one.command("SET", "a", "b") == "OK"
            assert other.command("GET", "a") == b"b"


def test_the_redis_mode_can_be_chosen():
    with Desk() as desk:
        desk.run("init", *addresses(1), "--redis-mode", "single")
        path = desk.path("gramme", "gramme.conf")
        with open(path, encoding="utf-8") as file:
            assert "\nredis-mode single\n" in file.read()
        assert "standalone, single or cluster" in desk.run("init", "--redis-mode", "one", code=2)
        assert "--join" in desk.run("init", "--join", path, "--redis-mode", "single", code=2)


def test_advice_on_the_mode_goes_to_standard_error_unless_one_was_chosen():
    for options in [], ["--redis-mode", "standalone"]:
        with Desk() as desk:
            done = subprocess.run([BINARY, "init", *addresses(1), *options], cwd=desk.path(), capture_output=True,
                                  text=True, timeout=60, check=True)
            assert ("redis-mode single" in done.stderr) == (not options) and "redis-mode" not in done.stdout, done


def test_a_linearizable_cluster_has_its_home_in_the_first_region():
    with Desk() as desk:
        west, east = addresses(2)
        desk.run("init", f"west/{west}", f"east/{east}", "--consistency", "linearizable")
        path = desk.path("gramme", "node2", "gramme.conf")
        with open(path, encoding="utf-8") as file:
            assert "consistency linearizable\nhome-region west\n" in file.read()
        assert "eventual or linearizable" in desk.run("init", "--consistency", "strong", code=2)
        assert "--join" in desk.run("init", "--join", path, "--consistency", "linearizable", code=2)


def let_in(desk, printed):
    """The node that waits, by the commands that were printed when it was made."""
    def log():
        with open(desk.path("log"), encoding="utf-8") as file:
            return file.read()
    wait_until(lambda: "waiting-to-join" in log(), "it asks to join")
    join, = desk.type(printed, "gramme cluster join")
    wait_until(lambda: subprocess.run([BINARY, *join], cwd=desk.path(), capture_output=True).returncode == 0,
               "the member knows of the new node")
    plan, = desk.type(printed, "gramme cluster plan")
    commit, = desk.type(desk.run(*plan), "gramme cluster commit")
    watch = shlex.split(desk.run(*commit).split("'")[1])[1:]
    desk.run(*watch)


def test_a_fourth_node_joins_by_the_file_of_another():
    with Desk() as desk:
        where = addresses(3)
        desk.start(desk.run("init", *where[:2]))
        member = desk.path("gramme", "node2", "gramme.conf")
        printed = desk.run("init", where[2], "--join", member, "--folder", "third")
        desk.start(printed)
        let_in(desk, printed)
        assert "3 members agree" in desk.run("cluster", "check", "--config", "third/gramme.conf")


def test_a_cluster_that_other_machines_may_reach():
    """With TLS and a password, as beyond loopback. A fourth node joins it, and the operator needs neither."""
    with Desk() as desk:
        where = addresses(4)
        printed = desk.run("init", *where[:3], "--tls")
        desk.start(printed)
        for words in desk.type(printed, "gramme cluster wait-healthy"):
            assert "healthy: 3 members" in desk.run(*words)
        use = next(line for line in printed.splitlines() if "redis-cli" in line)
        typed = subprocess.run(["sh", "-c", use + " SET a b"], capture_output=True, text=True, timeout=90, check=False)
        assert typed.stdout == "OK\n", typed
        assert "NOAUTH" in desk.run("key", "explain", "a", where[0], "--ca", "gramme/ca/ca.crt", code=1)
        assert "this port speaks TLS" in desk.run("key", "explain", "a", where[0], code=1)
        # A certificate is as good as a password, for whom it names.
        subprocess.run(["redis-cli", "-s", desk.path("gramme", "node1", "clients.sock"), "ACL", "SETUSER", "bob", "on", "~*", "+@all"],
                       check=True, stdout=subprocess.DEVNULL, timeout=90)
        for user, code in (("bob", 0), ("eve", 1)):
            desk.run("cert", "client", user, "--authority", "gramme/ca")
            desk.run("key", "explain", "a", where[0], "--ca", "ca.crt", "--cert", f"{user}.crt", "--key", f"{user}.key", code=code)
        printed = desk.run("init", where[3], "--join", "gramme/node1/gramme.conf", "--folder", "fourth")
        desk.start(printed)
        let_in(desk, printed)
        assert "4 members agree" in desk.run("cluster", "check", "--config", "fourth/gramme.conf")


def test_a_new_node_gets_the_shared_settings_of_the_environment():
    with Desk() as desk:
        taken, free = addresses(2)
        desk.run("init", taken)
        variables = {"GRAMME_ANSWERS_FOR": "node", "GRAMME_KEYSPACE": "a: conflict lww\nb: durability none",
                     "GRAMME_REQUIREPASS": 'a "pass" #word', "GRAMME_SHARDS": "3"}
        subprocess.run([BINARY, "init", free, "--join", "gramme/gramme.conf", "--folder", "new"], cwd=desk.path(),
                       env={**os.environ, **variables}, capture_output=True, timeout=60, check=True)
        text = pathlib.Path(desk.path("new", "gramme.conf")).read_text()
        assert re.findall(r"(?m)^(?:answers-for|keyspace|requirepass|shards) (.*)", text) == [
            "a: conflict lww", "b: durability none", "node", "${GRAMME_REQUIREPASS}"], text
        assert "cannot be expanded" in desk.run("check-config", "new/gramme.conf", code=3)


def test_a_region_with_too_few_members_is_noted():
    with Desk() as desk:
        desk.run("init", *(f"{region}/{address}" for region, address in zip(["east"] * 3 + ["west"], addresses(4))))
        assert re.findall(r"region (\w+) has too few", desk.run("check-config", "gramme/node1/gramme.conf")) == ["west"]


def test_new_files_are_checked_against_the_cluster():
    with Desk() as desk:
        taken, free = addresses(2)
        printed = desk.run("init", taken, "--tls")
        member = pathlib.Path(desk.path("gramme", "gramme.conf"))
        member.write_text(member.read_text() + "shards 1\nmaxmemory 100mb\n")
        offline = subprocess.run([BINARY, "init", taken, "--join", member, "--folder", desk.path("offline")],
                                 capture_output=True, text=True, timeout=60, check=True).stderr
        assert "no member answers" in offline and "can only replace that member" in offline, offline
        desk.start(printed)
        desk.run("cluster", "wait-healthy", "--config", member)

        def join(address, config, *options, code):
            return desk.run("init", address, "--join", config, "--folder", "new", *options, code=code)
        desk.run("cert", "ca", "--authority", "other")
        assert "is not trusted by" in join(free, member, "--authority", "other", code=1)
        for words in (["node"], ["client", "bob"]):
            assert "is not trusted by" in desk.run("cert", *words, "--config", member, "--authority", "other", "--to", "new", code=1)
        assert "already running at" in join(taken, member, code=1)
        assert "already uses" in join(f"127.0.0.1:{int(taken.split(':')[1]) + 10000}", member, code=1)
        stale = member.with_name("stale.conf")
        for name, value, word in (("maxmemory", "1gb", "keyspaces"), ("cluster-secret", "1" * 32, "cluster-secret"),
                                  ("cluster-id", "1" * 32, "cluster-id")):
            stale.write_text(re.sub(f"(?m)^{name} .*", f"{name} {value}", member.read_text()))
            assert word in join(free, stale, code=3)
        assert "different cluster-id" in desk.run("cert", "node", "--config", stale, "--to", "new", code=3)
        assert not os.path.exists(desk.path("new"))
        assert "waiting to join" not in desk.run("cluster", "status", "--config", member)

        trusted = member.with_name("ca.crt")
        trusted.write_text(trusted.read_text() + pathlib.Path(desk.path("other", "ca.crt")).read_text())
        join(free, member, "--authority", "other", code=0)
        assert pathlib.Path(desk.path("new", "ca.crt")).read_text() == trusted.read_text()
        assert "maxmemory 100mb" in pathlib.Path(desk.path("new", "gramme.conf")).read_text()


def test_nothing_is_overwritten_and_secrets_stay_secret():
    with Desk() as desk:
        desk.run("init", addresses(1)[0])
        config = desk.path("gramme", "gramme.conf")
        assert f"{config}: ok" in desk.run("check-config", config)
        assert stat.S_IMODE(os.stat(config).st_mode) == 0o600
        with open(config, encoding="utf-8") as file:
            before = file.read()
        assert "will not be overwritten" in desk.run("init", code=1)
        with open(config, encoding="utf-8") as file:
            assert file.read() == before
        os.unlink(config)
        assert "is not empty" in desk.run("init", code=1)


def test_what_cannot_be_is_said():
    with Desk() as desk:
        assert "not a valid HOST" in desk.run("init", "a:b", code=2)
        assert "--join can only be used with a single ADDRESS" in desk.run("init", "a", "b", "--join", "x", code=2)
        assert "cannot open it" in desk.run("init", "--join", "x", code=3)
        assert "mount a disk there" in desk.run("init", "--service", "--data", "x", code=2)
        assert os.listdir(desk.folder.name) == []
        printed = desk.run("init", "198.51.100.1", "198.51.100.2", "--insecure")
        assert "| ssh 198.51.100.2 tar -C / -x" in printed
        assert not os.path.exists(desk.path("gramme", "ca"))
        with open(desk.path("gramme", "node2", "gramme.conf"), encoding="utf-8") as file:
            assert "insecure-bind yes-i-know" in file.read()


def page_port(desk, *names):
    with open(desk.path(*names, "gramme.conf"), encoding="utf-8") as file:
        return int(re.search(r"(?m)^http-port (\d+)$", file.read())[1])


def test_a_page_takes_no_port_that_somebody_has_or_is_to_have():
    port = free_ports(1)
    with Desk() as desk, socket.create_server(("127.0.0.1", port + 1000)):
        printed = desk.run("init", "--port", str(port))
        assert page_port(desk, "gramme") > port + 1000
        assert f"  http://127.0.0.1:{page_port(desk, 'gramme')}/" in printed
    with Desk() as desk:
        desk.run("init", f"198.51.100.1:{port}", f"198.51.100.1:{port + 1000}", f"198.51.100.2:{port}", "--insecure")
        assert [page_port(desk, "gramme", f"node{number}") - port for number in (1, 2, 3)] == [1100, 2000, 1000]


def test_a_new_disk_is_an_empty_folder():
    with Desk() as desk:
        os.makedirs(desk.path("disk", "lost+found"))
        desk.run("init", "--data", desk.path("disk"))
        assert "is not empty" in desk.run("init", "--data", desk.path("disk"), "--folder", "other", code=1)


# --- certificates -----------------------------------------------------------------------------------------------------

def openssl(desk, *words):
    return subprocess.run(["openssl", *words], cwd=desk.folder.name, capture_output=True, text=True, timeout=60, check=False)


def make_certificates(desk):
    desk.run("init", addresses(1)[0])
    desk.run("cert", "ca")
    desk.run("cert", "node", "--config", "gramme/gramme.conf", "--names", "cart.example,10.1.2.3,::2")
    desk.run("cert", "client", "alice")


def test_certificates_hold_for_the_strictest():
    with Desk() as desk:
        make_certificates(desk)
        for purpose, name, is_good in (("sslserver", "gramme/node.crt", True), ("sslclient", "gramme/node.crt", True),
                                       ("sslclient", "alice.crt", True), ("sslserver", "alice.crt", False)):
            judged = openssl(desk, "verify", "-x509_strict", "-purpose", purpose, "-CAfile", "ca.crt", name)
            assert (judged.returncode == 0) == is_good, (purpose, name, judged)
        text = openssl(desk, "x509", "-in", "gramme/node.crt", "-noout", "-text").stdout
        for part in ("DNS:cart.example, IP Address:10.1.2.3", "IP Address:0:0:0:0:0:0:0:2", "IP Address:127.0.0.1",
                     "URI:gramme:", "prime256v1", "Basic Constraints: critical", "Key Usage: critical"):
            assert part in text, text
        assert "URI:gramme:user/alice" in openssl(desk, "x509", "-in", "alice.crt", "-noout", "-text").stdout
        # Valid since an hour ago, and for a year.
        assert openssl(desk, "x509", "-in", "alice.crt", "-noout", "-checkend", str(364 * 86400)).returncode == 0
        assert openssl(desk, "x509", "-in", "alice.crt", "-noout", "-checkend", str(366 * 86400)).returncode == 1
        for key in ("ca/ca.key", "gramme/node.key", "alice.key"):
            assert stat.S_IMODE(os.stat(desk.path(key)).st_mode) == 0o600


def shake_hands(desk, host):
    """A server with the node's certificate and a client with alice's, over memory."""
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(desk.path("gramme", "node.crt"), desk.path("gramme", "node.key"))
    server.load_verify_locations(desk.path("ca.crt"))
    server.verify_mode = ssl.CERT_REQUIRED
    client = ssl.create_default_context(cafile=desk.path("ca.crt"))
    client.verify_flags |= ssl.VERIFY_X509_STRICT
    client.load_cert_chain(desk.path("alice.crt"), desk.path("alice.key"))
    there, back = ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = [client.wrap_bio(back, there, server_hostname=host), server.wrap_bio(there, back, server_side=True)]
    waiting = list(ends)
    while waiting:
        for end in list(waiting):
            try:
                end.do_handshake()
                waiting.remove(end)
            except ssl.SSLWantReadError:
                pass
    return ends[1].getpeercert()


def test_python_shakes_hands_with_them():
    with Desk() as desk:
        make_certificates(desk)
        for host in ("127.0.0.1", "cart.example", "10.1.2.3"):
            assert ("URI", "gramme:user/alice") in shake_hands(desk, host)["subjectAltName"]
        try:
            shake_hands(desk, "other.example")
        except ssl.SSLCertVerificationError:
            return
        raise AssertionError("it is believed to be another")


def test_certificates_that_cannot_be_made():
    with Desk() as desk:
        assert "create one with 'gramme cert ca'" in desk.run("cert", "client", "alice", code=1)
        make_certificates(desk)
        assert "will not be overwritten" in desk.run("cert", "ca", code=1)
        assert "will not be overwritten" in desk.run("cert", "client", "alice", code=1)
        assert "cannot be the user name" in desk.run("cert", "client", "a/b", code=2)
        assert "neither a host name" in desk.run("cert", "node", "--config", "gramme/gramme.conf", "--names", "a b", "--to", ".",
                                                 code=1)
        assert not os.path.exists(desk.path("node.key"))
        desk.run("cert", "client", "bob", "--days", "9999")
        shown = desk.run("cert", "show", "ca.crt", "gramme/node.crt", "bob.crt")
        assert "hosts        cart.example, 10.1.2.3, ::2, 127.0.0.1" in shown
        assert shown.count("signed by    Gramme authority") == 2 and shown.count("3650 days left") + shown.count("3649 days left") == 2
        assert "no certificate" in desk.run("cert", "show", "bob.key", code=1)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
