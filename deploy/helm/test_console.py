"""The console's Deployment, and the values that the chart refuses for it."""

import os
import subprocess
import unittest
from typing import Any

import kubernetes_validate
from helm_python.errors import HelmError

from chart import BUCKET, NAME, NEEDED, Values, merged, notes, one, render

CONSOLE = f"{NAME}-console"
PROGRAMS = os.environ.get("ASSENT_PROGRAMS", "")
LEAST = merged(NEEDED, {"console": {"enabled": True, "monitorSecret": "monitor"}})
MOST = merged(
    BUCKET,
    {
        "initContainers": [{"name": "prepare", "image": "busybox"}],
        "console": {
            "enabled": True,
            "url": "https://assent.example",
            "monitorSecret": "monitor",
            "notificationsSecret": "hooks",
            "tlsSecret": "web",
            "oidc": {
                "issuer": "https://id.example",
                "clientId": "assent",
                "tenants": ["acme", "-"],
                "existingSecret": "oidc",
                "caSecret": "oidc-ca",
                "scopes": ["email"],
                "parameters": {"prompt": "consent"},
            },
            "data": {"size": "50Gi", "storageClass": "local"},
            "ingress": {"enabled": True, "className": "nginx", "tlsSecret": "public", "annotations": {"a/b": "c"}},
            "networkPolicy": {"clients": [{"namespaceSelector": {}}], "egress": [{"ports": [{"port": 443}]}]},
        },
    },
)


def pod(values: Values) -> dict[str, Any]:
    template: dict[str, Any] = one(render(values), "Deployment", CONSOLE)["spec"]["template"]
    return template


class Console(unittest.TestCase):
    def test_it_is_absent_by_default_and_restarts_no_node(self) -> None:
        self.assertNotIn("console", str(render(NEEDED)))
        self.assertEqual(one(render(LEAST), "StatefulSet"), one(render(NEEDED), "StatefulSet"))
        self.assertIn(f"port-forward service/{CONSOLE} 7480", notes(LEAST, is_upgrade=True))

    def test_kubernetes_knows_every_field(self) -> None:
        for values in (LEAST, MOST):
            for manifest in render(values):
                if manifest["metadata"]["name"] == CONSOLE and manifest["kind"] not in (
                    "Certificate",
                    "ServiceMonitor",
                ):
                    kubernetes_validate.validate(manifest, "1.30", strict=True)

    def test_the_pod_is_restricted_and_has_nothing_of_the_nodes(self) -> None:
        spec, node = pod(MOST)["spec"], one(render(MOST), "StatefulSet")["spec"]["template"]["spec"]
        self.assertEqual(spec["securityContext"], node["securityContext"])
        self.assertEqual(spec["containers"][0]["securityContext"], node["containers"][0]["securityContext"])
        self.assertFalse(spec["automountServiceAccountToken"])
        self.assertFalse({"serviceAccountName", "initContainers"} & spec.keys())
        secrets = {volume["secret"]["secretName"] for volume in spec["volumes"] if "secret" in volume}
        self.assertEqual(secrets, {CONSOLE, "monitor", "hooks", "web", "oidc", "oidc-ca"})
        self.assertNotIn("uris", one(render(MOST), "Certificate", CONSOLE)["spec"])

    def test_it_reaches_only_the_client_port_of_the_nodes(self) -> None:
        labels = pod(MOST)["metadata"]["labels"].items()

        def admits(rule: dict[str, Any]) -> bool:
            return any(
                peer["podSelector"]["matchLabels"].items() <= labels for peer in rule["from"] if "podSelector" in peer
            )

        rules = one(render(MOST), "NetworkPolicy")["spec"]["ingress"]
        self.assertEqual([rule["ports"] for rule in rules if admits(rule)], [[{"port": "grpc"}]])
        egress = one(render(MOST), "NetworkPolicy", CONSOLE)["spec"]["egress"]
        self.assertEqual({port["port"] for rule in egress for port in rule["ports"]}, {"grpc", 53, 5353, 443})

    def test_the_ingress_always_uses_tls(self) -> None:
        ingress = one(render(MOST), "Ingress", CONSOLE)["spec"]
        self.assertEqual(ingress["tls"], [{"hosts": ["assent.example"], "secretName": "public"}])

    def test_replicas_share_one_claim_under_a_path(self) -> None:
        console = {"replicas": 2, "sharedClaim": "common", "url": "https://example.com/tools/assent/"}
        manifests = render(merged(MOST, {"console": console}))
        workload = one(manifests, "StatefulSet", CONSOLE)
        kubernetes_validate.validate(workload, "1.30", strict=True)
        spec = workload["spec"]["template"]["spec"]
        self.assertEqual(
            [v["persistentVolumeClaim"] for v in spec["volumes"] if "persistentVolumeClaim" in v],
            [{"claimName": "common"}],
        )
        self.assertIn("--shared-dir=/shared/console", spec["containers"][0]["args"])
        self.assertEqual(
            workload["spec"]["volumeClaimTemplates"][0]["spec"],
            one(render(MOST), "PersistentVolumeClaim", CONSOLE)["spec"],
        )
        self.assertEqual(
            one(manifests, "Ingress", CONSOLE)["spec"]["rules"][0]["http"]["paths"][0]["path"], "/tools/assent"
        )

    def test_what_cannot_work_is_explained(self) -> None:
        changes: Values
        for changes, words in (
            ({"console": {"monitorSecret": ""}}, "--role monitor"),
            ({"console": {"replicas": 2}}, "console.sharedClaim"),
            ({"console": {"url": "http://assent.example"}}, "url"),
            ({"console": {"oidc": {"issuer": "https://id.example"}}}, "console.networkPolicy.egress"),
            ({"console": {"ingress": {"enabled": True}}}, "console.url"),
            ({"console": {"notificationsSecret": "hooks"}}, "console.url"),
            ({"console": {"notificationsSecret": "hooks", "url": "https://a.example"}}, "console.networkPolicy.egress"),
            ({"certificates": {"certManager": False, "secret": "nodes"}}, "console.certificateSecret"),
            ({"console": {"certificateSecret": f"{NAME}-tls"}}, "act as a node"),
        ):
            with self.subTest(words=words), self.assertRaisesRegex(HelmError, words):
                render(merged(LEAST, changes))

    @unittest.skipUnless(PROGRAMS, "check.sh was called without PROGRAMS")
    def test_the_program_accepts_the_flags(self) -> None:
        for values in (LEAST, MOST):
            # The last value of a flag wins. The program checks every flag before it fails on this directory.
            flags = [*pod(values)["spec"]["containers"][0]["args"], "--data-dir=/dev/null/data"]
            ended = subprocess.run([f"{PROGRAMS}/assent-console", *flags], capture_output=True, text=True, check=False)
            self.assertRegex(ended.stderr, "^assent-console: /dev/null/data")
