"""The chart accepts the values of `assent cluster init`, and the nodes accept its secrets."""

import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

import kubernetes_validate
import yaml

from chart import NAME, NAMESPACE, NEEDED, merged, one, render

PROGRAMS = os.environ.get("ASSENT_PROGRAMS", "")
EXTRAS = {
    "console": {"enabled": True, "monitorSecret": "given"},
    "gateway": {"enabled": True, "tokenSecret": "given", "callers": [{"subject": "a", "secret": "caller"}]},
}
ARCHIVES = (
    ["--archive", "shared"],
    ["--archive", "shared", "--backup", "s3://spare/fleet?region=eu-central-1"],
    ["--archive", "s3://books/fleet?region=eu-central-1", "--lock-mode", "compliance", "--lock-days", "365"],
    ["--archive", "gs://books", "--replicas", "5", "--backup", "backups"],
)


@unittest.skipUnless(PROGRAMS, "check.sh was called without PROGRAMS")
class Init(unittest.TestCase):
    def run_in(self, folder: Path, *command: str, pod: str = "") -> None:
        environment = {"PATH": f"{PROGRAMS}:{os.environ['PATH']}", "HOME": str(folder), "POD_NAME": pod}
        done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_values_and_secrets_make_a_working_pod(self) -> None:
        for archive in ARCHIVES:
            with tempfile.TemporaryDirectory() as name, self.subTest(archive=archive):
                flags = ["--origin", "a.test/b", "--kubernetes", f"{NAMESPACE}/{NAME}", "--image", "r.test:5000/a:1.0"]
                self.run_in(Path(name), "assent", "cluster", "init", *flags, *archive)
                self.check(Path(name))

    def check(self, folder: Path) -> None:
        self.run_in(folder, "sh", "-n", "kubernetes/install.sh")
        values = yaml.safe_load((folder / "kubernetes/values.yaml").read_text())
        manifests, secrets = render(merged(values, EXTRAS)), {}
        for path in (folder / "kubernetes/secrets").glob("*.json"):
            secret = json.loads(path.read_text())
            kubernetes_validate.validate(secret, "1.30", strict=True)
            secrets[secret["metadata"]["name"]] = secret["stringData"]
        pods = [m["spec"]["template"]["spec"] for m in manifests if m["kind"] in ("StatefulSet", "Deployment")]
        mounted = {volume["secret"]["secretName"] for pod in pods for volume in pod["volumes"] if "secret" in volume}
        self.assertEqual(mounted, {*secrets, "given"})
        self.assertEqual({pod["containers"][0]["image"] for pod in pods}, {"r.test:5000/a:1.0"})

        for directory in ("keys", "certificates"):
            (folder / "pod" / directory).mkdir(parents=True)
            for file, text in secrets[values[directory]["secret"]].items():
                (folder / "pod" / directory / file).write_text(text)
                (folder / "pod" / directory / file).chmod(0o640)
        for file, text in one(manifests, "ConfigMap")["data"].items():
            (folder / "pod" / file).write_text(text.replace('"/', f'"{folder}/pod/'))
        last = f"{NAME}-{values['replicas'] - 1}"
        self.run_in(folder, "assentd", "config", "check", "--config", "pod/assentd.toml", pod=last)

        # The certificates have every name that the chart would request from cert-manager.
        (folder / "gateway.crt").write_text(secrets[values["gateway"]["certificateSecret"]]["tls.crt"])
        requested = render(merged(NEEDED, EXTRAS))
        for certificate, file in ((f"{NAME}-tls", "pod/certificates/tls.crt"), (f"{NAME}-gateway", "gateway.crt")):
            for host in one(requested, "Certificate", certificate)["spec"]["dnsNames"]:
                verify = ["openssl", "verify", "-CAfile", "keys/ca.pem", "-verify_hostname", host.replace("*", last)]
                self.run_in(folder, *verify, file)
