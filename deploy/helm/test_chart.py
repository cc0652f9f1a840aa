"""What the chart makes of its values, and which values it refuses."""

import re
import unittest
from typing import Any

import kubernetes_validate
from helm_python import Chart
from helm_python.chart import lint
from helm_python.errors import HelmError

from chart import ALL, BUCKET, FOLDER, NAME, NEEDED, ROOT, Values, merged, notes, one, render

# The oldest Kubernetes that Chart.yaml names, and the newest whose schemas are known here.
VERSIONS = ("1.30", "1.37")
# Of other projects: Kubernetes has no schemas for them.
FOREIGN = {"Certificate", "Issuer", "ServiceMonitor", "PrometheusRule"}
OWN_CERTIFICATE = {"certManager": False, "secret": "certificate"}


def pod(values: Values) -> dict[str, Any]:
    template: dict[str, Any] = one(render(values), "StatefulSet")["spec"]["template"]
    return template


class Renders(unittest.TestCase):
    def test_lint_has_nothing_to_say(self) -> None:
        for values in (NEEDED, ALL):
            report = lint(FOLDER, values, strict=True, kube_version="v1.30.0")
            self.assertEqual([m["error"] for m in report["messages"]], ["icon is recommended"])

    def test_kubernetes_knows_every_field(self) -> None:
        least = merged(NEEDED, {"certificates": OWN_CERTIFICATE, "networkPolicy": {"enabled": False}})
        for values in (NEEDED, ALL, BUCKET, least):
            for manifest in render(values):
                if manifest["kind"] in FOREIGN:
                    continue
                for version in VERSIONS:
                    with self.subTest(kind=manifest["kind"], version=version):
                        kubernetes_validate.validate(manifest, version, strict=True)

    def test_the_versions_are_the_programs(self) -> None:
        [version] = re.findall(r'(?m)^version = "([^"]+)"', (ROOT / "Cargo.toml").read_text())
        with Chart.load(FOLDER) as chart:
            self.assertEqual(chart.metadata["appVersion"], version)

    def test_pods_are_restricted(self) -> None:
        [test] = [manifest for manifest in render(ALL) if manifest["kind"] == "Pod"]
        for spec in (pod(ALL)["spec"], test["spec"]):
            self.assertTrue(spec["securityContext"]["runAsNonRoot"])
            self.assertEqual(spec["securityContext"]["seccompProfile"], {"type": "RuntimeDefault"})
            self.assertFalse(spec["automountServiceAccountToken"])
            for container in spec["containers"]:
                own = container["securityContext"]
                self.assertFalse(own["allowPrivilegeEscalation"])
                self.assertTrue(own["readOnlyRootFilesystem"])
                self.assertEqual(own["capabilities"], {"drop": ["ALL"]})

    def test_no_key_is_mounted_that_the_node_does_not_need(self) -> None:
        [keys] = [v["secret"] for v in pod(ALL)["spec"]["volumes"] if v["name"] == "keys"]
        self.assertEqual([item["key"] for item in keys["items"]], ["log.key", "storage.key", "log-1.key", "log-2.key"])
        self.assertEqual(keys["defaultMode"], 0o440)

    def test_a_bucket_needs_no_shared_volume(self) -> None:
        self.assertNotIn("anchors", str(pod(BUCKET)))
        self.assertEqual(pod(BUCKET)["spec"]["containers"][0]["envFrom"], [{"secretRef": {"name": "bucket"}}])

    def test_certificates_name_every_pod(self) -> None:
        certificate = one(render(ALL), "Certificate", f"{NAME}-tls")["spec"]
        self.assertEqual(certificate["uris"], [f"spiffe://assent/node/{NAME}-{i}" for i in range(5)])
        self.assertEqual(certificate["issuerRef"]["kind"], "ClusterIssuer")

    def test_the_notes_fit_the_state(self) -> None:
        self.assertIn("assent cluster bootstrap", notes(NEEDED, is_upgrade=False))
        self.assertIn("/health/ready", notes(NEEDED, is_upgrade=True))


class Restarts(unittest.TestCase):
    """Nodes are restarted for what they read at their start, and for nothing else."""

    def test_what_runs_on(self) -> None:
        for changes in (
            {"replicas": 5},
            {"monitoring": {"serviceMonitor": True, "rules": True, "dashboards": True}},
            {"certificates": {"dnsNames": ["ledger.example"]}},
            {"networkPolicy": {"enabled": False}},
            {"service": {"type": "LoadBalancer"}},
        ):
            with self.subTest(changes=changes):
                self.assertEqual(pod(merged(NEEDED, changes)), pod(NEEDED))

    def test_what_restarts(self) -> None:
        for changes in (
            {"settings": {"limits": {"many_requests_max": 10}}},
            {"rootKey": "5b" * 32},
            {"httpCertificates": False},
        ):
            with self.subTest(changes=changes):
                self.assertNotEqual(pod(merged(NEEDED, changes)), pod(NEEDED))


class Refusals(unittest.TestCase):
    """What cannot work is not installed, and the sentence says what to do."""

    def refused(self, values: Values, *words: str) -> None:
        with self.subTest(words=words), self.assertRaises(HelmError) as caught:
            render(values)
        for word in words:
            self.assertIn(word, str(caught.exception))

    def test_what_is_missing_is_named(self) -> None:
        for changes, *words in (
            ({"origin": ""}, "origin is missing", "such as ledger.example/fleet"),
            ({"rootKey": ""}, "rootKey is missing", "assent keys root"),
            ({"image": {"repository": ""}}, "image.repository is missing", "make image"),
            ({"keys": {"secret": ""}}, "keys.secret is missing", "kubectl create secret"),
            ({"certificates": {"certManager": False}}, "no certificate", "certificates.secret"),
            ({"anchor": {"storageClass": ""}}, "share no storage", "anchor.claim"),
        ):
            self.refused(merged(NEEDED, changes), *words)

    def test_what_cannot_work_is_explained(self) -> None:
        for changes, *words in (
            ({"replicas": 2}, "replicas is 2", "founders is 3"),
            ({"replicas": 4}, "replicas is 4", "set 3 or 5"),
            ({"certificates": {"secret": "mine"}}, "both set", "unset one"),
            ({"anchor": {"claim": "worm"}}, "both set", "keep the claim"),
            ({"anchor": {"url": "gs://books"}}, "both set", "one place"),
            ({"anchor": {"url": "s3://books", "storageClass": ""}}, "anchor.lock", "mode: compliance"),
            ({"anchor": {"url": "gs://books", "storageClass": ""}}, "network policy", "networkPolicy.egress"),
        ):
            self.refused(merged(NEEDED, changes), *words)

    def test_the_schema_finds_slips(self) -> None:
        for changes, *words in (
            ({"replica": 3}, "replica"),
            ({"replicas": "3"}, "replicas"),
            ({"rootKey": "root.pub"}, "rootKey"),
            ({"data": {"size": "20 GB"}}, "size"),
            ({"settings": {"listen": {"client": "0.0.0.0:1"}}}, "listen"),
        ):
            self.refused(merged(NEEDED, changes), *words)
