"""The node takes the configuration and the certificate that the chart asks for."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from chart import ALL, BUCKET, FEDERATED, NAME, NEEDED, Values, one, render

PROGRAMS = os.environ.get("ASSENT_PROGRAMS", "")
POD = f"{NAME}-0"


def run(*command: str | Path, folder: Path) -> subprocess.CompletedProcess[str]:
    environment = {"PATH": os.environ["PATH"], "POD_NAME": POD}
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)


def make_pod(folder: Path, values: Values) -> None:
    """Lays the files of a pod below a folder, as the volumes bring them."""
    keys = [f"{PROGRAMS}/assent", "keys"]
    run(*keys, "dev", "--out", "keys", "--origin", values["origin"], "--nodes", POD, folder=folder)
    manifests = render(values)
    spec = one(manifests, "Certificate", f"{NAME}-tls")["spec"]
    names = [f"URI:{uri}" for uri in spec["uris"]] + [f"DNS:{name}" for name in spec["dnsNames"]]
    extensions = f"subjectAltName = {', '.join(names)}\nextendedKeyUsage = serverAuth, clientAuth\n"
    (folder / "extensions").write_text(extensions)
    request = ["openssl", "req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]
    run(*request, "-subj", "/", "-keyout", "keys/tls.key", "-out", "request", folder=folder)
    sign = ["openssl", "x509", "-req", "-in", "request", "-CA", "keys/ca.pem", "-CAkey", "keys/ca.key", "-days", "90"]
    run(*sign, "-extfile", "extensions", "-out", "keys/tls.crt", folder=folder)
    (folder / "keys/ca.crt").write_bytes((folder / "keys/ca.pem").read_bytes())
    for earlier in values["keys"].get("earlier", []):
        run(*keys, "log", "--out", f"keys/{earlier}", folder=folder)
    data = one(manifests, "ConfigMap")["data"]
    for file, text in data.items():
        for there, here in (("/certificates/", "/keys/"), ('"/', f'"{folder}/')):
            text = text.replace(there, here)
        (folder / file).write_text(text)


@unittest.skipUnless(PROGRAMS, "check.sh was called without PROGRAMS")
class Configuration(unittest.TestCase):
    def test_the_node_finds_nothing_wrong(self) -> None:
        for values in (NEEDED, ALL, BUCKET, FEDERATED):
            with tempfile.TemporaryDirectory() as name, self.subTest(replicas=values.get("replicas")):
                folder = Path(name)
                make_pod(folder, values)
                checked = run(f"{PROGRAMS}/assentd", "config", "check", "--config", "assentd.toml", folder=folder)
                self.assertEqual(checked.returncode, 0, checked.stdout + checked.stderr)
