"""Renewing certificates: one that peers or clients would refuse never replaces a good one, intermediate authorities
work, and a node that runs as another user can read what `gramme cert node` makes."""

import os
import pathlib
import shutil
import subprocess
import sys

from harness import BINARY, ReplyError, run_tests, wait_until
from security.test_tls import one_node, serial_shown
from security.test_tls_peers import configure, reaches_all, secured, writes
from support.certificates import Authority

NOBODY = 65534


def gramme(*words):
    done = subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=60, check=False)
    return done.returncode, done.stdout + done.stderr


def join_files(target, *sources):
    pathlib.Path(target).write_bytes(b"".join(pathlib.Path(source).read_bytes() for source in sources))


def renew(node, installed, files):
    """Copies the files over the installed ones and has the node read them. Returns its error, or None."""
    for source, target in zip(files, installed):
        shutil.copyfile(source, target)
    with node.connect() as connection:
        try:
            connection.command("CONFIG", "SET", "tls-cert-file", installed[0])
        except ReplyError as error:
            return str(error)
    return None


def start_secured(cluster, authority):
    """Starts the first node with a copy of the authority's certificate. Returns it and its three files."""
    node = cluster.nodes[0]
    installed = (*authority.sign_node(node), shutil.copy(authority.certificate, f"{cluster.folder}/trusted.crt"))
    settings = {**authority.settings(installed), "tls-ca-cert-file": installed[2], "tls-peers": "require"}
    cluster.write_config(node, settings)
    cluster.start()
    return node, installed


def test_a_certificate_that_would_be_refused_is_not_taken():
    with secured(1, replicas=1) as (cluster, authority):
        node, installed = start_secured(cluster, authority)
        serial = serial_shown(node, authority)
        uri = f"URI:gramme:{cluster.cluster_id}/{node.id}"
        names = f"DNS:localhost,IP:127.0.0.1,{uri}"
        cases = {
            "does not verify against tls-ca-cert-file": Authority(cluster.folder, "other").sign("foreign", names),
            "does not name this node": authority.sign_node(node, "neighbor", node_id="1" * 32),
            "has expired": authority.expire(authority.sign("expired", names)),
            "does not allow a TLS server": authority.sign("client", names, usage="clientAuth"),
            "does not allow a TLS client": authority.sign("server", names, usage="serverAuth"),
            "does not match the certificate": (authority.sign("one", names)[0], authority.sign("two", names)[1]),
            "is not valid for 127.0.0.1": authority.sign("moved", f"IP:127.0.0.2,{uri}"),
        }
        for reason, files in cases.items():
            assert reason in (renew(node, installed, files) or "taken"), reason
            assert serial_shown(node, authority) == serial, reason
            code, text = gramme("check-config", node.config)
            assert reason in text and code == (0 if "not valid for" in reason else 3), (reason, code, text)
        assert renew(node, installed, authority.sign("good", names)) is None
        assert serial_shown(node, authority) != serial
        code, text = gramme("check-config", node.config)
        assert code == 0 and "warning" not in text, text


def test_the_authority_changes_only_through_a_file_with_both():
    with secured(1, replicas=1) as (cluster, old):
        node, installed = start_secured(cluster, old)
        new = Authority(cluster.folder, "new")
        files = new.sign_node(node, "renewed")
        assert "both changed to another authority" in (renew(node, installed, (*files, new.certificate)) or "taken")
        join_files(installed[2], old.certificate, new.certificate)
        assert renew(node, installed, files) is None
        assert renew(node, installed, (*files, new.certificate)) is None
        assert serial_shown(node, new)


def test_a_certificate_for_clients_alone():
    """It may come from another authority than the one in tls-ca-cert-file, which then only verifies clients."""
    with one_node() as (node, authority):
        installed = [f"{authority.folder}/server.{end}" for end in ("crt", "key")]
        public = Authority(authority.folder, "public")
        assert "does not verify" in (renew(node, installed, public.sign("first", "DNS:localhost")) or "taken")
        code, text = gramme("check-config", node.config)
        assert code == 0 and "does not verify against tls-ca-cert-file" in text, text
        node.stop()
        node.start()
        node.cluster.wait_ready()
        assert "not valid for localhost" in (renew(node, installed, public.sign("other", "DNS:other")) or "taken")
        assert renew(node, installed, public.sign("second", "DNS:localhost")) is None


def test_intermediate_authorities():
    """One node trusts the intermediate authority and the other its root; the first sends its chain."""
    with secured(2, replicas=2) as (cluster, root):
        folder = f"{cluster.folder}/issuing"
        os.mkdir(folder)
        issuing = Authority(folder, "ca", parent=root)
        first, second = cluster.nodes
        code, text = gramme("cert", "node", "--config", first.config, "--authority", folder, "--to", f"{folder}/new")
        assert code == 0, text
        configure(first, issuing, "require", (f"{folder}/new/node.crt", f"{folder}/new/node.key"), "optional")
        configure(second, root, "require", issuing.sign_node(second), "optional")
        code, text = gramme("check-config", second.config)
        assert code == 3 and "followed by any intermediate certificates" in text, text
        files = issuing.sign_node(second)
        join_files(files[0], files[0], issuing.certificate)
        assert [gramme("check-config", node.config)[0] for node in cluster.nodes] == [0, 0]
        cluster.start()
        wait_until(lambda: all(map(reaches_all, cluster.nodes)), "the nodes are linked")
        writes(first)
        code, text = gramme("cluster", "status", f"{first.host}:{first.port}", "--tls", "--ca", issuing.certificate)
        assert code == 0, text


def hand_to_service(node, installed):
    """As `gramme init --service` does: root owns the certificate and key, and the node reads them through its group."""
    node.binary = shutil.copy(BINARY, node.cluster.folder)
    node.begin_with = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "--pdeathsig=KILL"]
    os.mkdir(node.folder, 0o700)
    for path in (node.cluster.folder, node.folder):
        os.chown(path, NOBODY, NOBODY)
    for path in installed:
        os.chown(path, 0, NOBODY)


def test_renewing_keeps_owner_mode_and_names():
    with secured(1, replicas=1) as (cluster, _):
        node, folder = cluster.nodes[0], cluster.folder
        authority = Authority(folder, "ca")
        installed = authority.sign_node(node)
        configure(node, authority, "require", installed, "optional")
        for path in installed:
            os.chmod(path, 0o640)
        if os.geteuid() == 0:
            hand_to_service(node, installed)
        cluster.start()
        serial = serial_shown(node, authority)
        code, text = gramme("cert", "node", "--config", node.config, "--authority", folder, "--to", f"{folder}/new")
        assert code == 0, text
        for name, path in zip(("node.crt", "node.key"), installed):
            os.rename(f"{folder}/new/{name}", path)
            assert os.stat(path).st_mode & 0o777 == 0o640
        assert renew(node, installed, ()) is None
        assert serial_shown(node, authority) != serial, "a client that connects by the name localhost accepts it"
        assert node.stop() == 0
        cluster.start()
        if os.geteuid() == 0:
            assert "warning" not in gramme("check-config", node.config)[1]
            os.chmod(installed[1], 0o600)
            assert f"cannot read {installed[1]}" in gramme("check-config", node.config)[1]


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
