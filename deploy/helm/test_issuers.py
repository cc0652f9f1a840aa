"""Nodes reach the issuers that the values list, and get a service-account token only for the cluster's own."""

import unittest

import kubernetes_validate

from chart import FEDERATED, NEEDED, one, render


class Issuers(unittest.TestCase):
    def test_the_nodes_can_fetch_the_keys(self) -> None:
        manifests = render(FEDERATED)
        config = one(manifests, "ConfigMap")["data"]["assentd.toml"]
        for line in ("client_certificates = false", 'token_file = "/api-server/token"', 'tenants = ["acme"]'):
            self.assertIn(line, config.splitlines())
        nodes = one(manifests, "StatefulSet")
        kubernetes_validate.validate(nodes, "1.30", strict=True)
        mounts = nodes["spec"]["template"]["spec"]["containers"][0]["volumeMounts"]
        self.assertIn("/api-server", [mount["mountPath"] for mount in mounts])
        egress = one(manifests, "NetworkPolicy")["spec"]["egress"]
        self.assertLessEqual({443, 8443}, {port["port"] for rule in egress for port in rule["ports"]})

    def test_there_is_no_token_by_default(self) -> None:
        self.assertNotIn("serviceAccountToken", str(render(NEEDED)))
