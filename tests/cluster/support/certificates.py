"""Certificates for the tests of TLS, made with the openssl program."""

import os
import ssl
import subprocess
import tempfile
from pathlib import Path


class Authority:
    """Signs certificates; its files lie in a folder that is there. With a `parent` it is an intermediate authority."""

    def __init__(self, folder, name="authority", parent=None):
        self.folder = folder
        self.name = name
        signer = ["-CA", parent.certificate, "-CAkey", parent.key] if parent else []
        self.certificate, self.key = self._make(name, [*signer, "-addext", "basicConstraints=critical,CA:TRUE",
                                                       "-addext", "keyUsage=critical,keyCertSign"])

    def _make(self, name, arguments):
        certificate, key = (os.path.join(self.folder, f"{name}.{end}") for end in ("crt", "key"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", f"/CN={name}", "-keyout", key, "-out", certificate, *arguments],
                       check=True, capture_output=True)
        return certificate, key

    def sign(self, name, names="DNS:localhost,IP:127.0.0.1", days=365, usage=None):
        """The files of a certificate and its key. `names`: its alternative names. `usage`: its extended key usage."""
        return self._make(name, ["-CA", self.certificate, "-CAkey", self.key, "-days", str(days),
                                 "-addext", f"subjectAltName={names}",
                                 "-addext", "basicConstraints=critical,CA:FALSE",
                                 *(["-addext", f"extendedKeyUsage={usage}"] if usage else [])])

    def expire(self, files):
        """Signs the certificate again with dates in the past. Returns the files. `openssl ca` is the only command that
        can do so in both OpenSSL 3.0 and 3.5."""
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "index").touch()
            Path(folder, "ca.conf").write_text("database = index\nserial = serial\ncopy_extensions = copy\n"
                                               "[names]\ncommonName = supplied\n")
            for words in (["x509", "-in", files[0], "-key", files[1], "-x509toreq", "-copy_extensions", "copy",
                           "-out", "request"],
                          ["ca", "-batch", "-notext", "-config", "ca.conf", "-name", "default", "-policy", "names",
                           "-md", "sha256", "-rand_serial", "-outdir", ".", "-cert", self.certificate,
                           "-keyfile", self.key, "-startdate", "200101000000Z", "-enddate", "200102000000Z",
                           "-in", "request", "-out", files[0]]):
                subprocess.run(["openssl", *words], cwd=folder, check=True, capture_output=True)
        return files

    def sign_node(self, node, file_name=None, cluster_id=None, node_id=None):
        """One that proves to other nodes who it is."""
        uri = f"URI:gramme:{cluster_id or node.cluster.cluster_id}/{node_id or node.id}"
        return self.sign(file_name or f"node-{node.index}", f"DNS:localhost,IP:127.0.0.1,{uri}")

    def settings(self, files):
        """Of a configuration."""
        return {"tls-cert-file": files[0], "tls-key-file": files[1], "tls-ca-cert-file": self.certificate}

    def context(self, files=None, version=None):
        """Of a client that believes this authority, and shows that certificate."""
        context = ssl.create_default_context(cafile=self.certificate)
        if files is not None:
            context.load_cert_chain(*files)
        if version is not None:
            context.minimum_version = context.maximum_version = version
        return context
