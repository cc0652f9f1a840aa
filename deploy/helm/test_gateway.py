"""The gateway's Deployment, the samples for agents, and the values that the chart refuses for the gateway."""

import os
import re
import secrets
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any

import kubernetes_validate
import yaml
from helm_python.errors import HelmError

from chart import BUCKET, HERE, NAME, NEEDED, ROOT, ROOT_KEY, Manifest, Values, merged, notes, one, render

GATEWAY = f"{NAME}-gateway"
PROGRAMS = os.environ.get("ASSENT_PROGRAMS", "")
CALLERS = [{"subject": "spiffe://acme/agent/a", "secret": "agent-a"}, {"subject": "b", "secret": "agent-b"}]
LEAST = merged(NEEDED, {"gateway": {"enabled": True, "tokenSecret": "token", "callers": CALLERS}})
GUIDE, *_ = re.findall(r"(?ms)^```yaml\n(.*?)^```", (ROOT / "docs/operating/kubernetes-gateway.md").read_text())
VOLUMES = {
    "extraVolumes": [{"name": "files", "emptyDir": {}}],
    "extraVolumeMounts": [{"name": "files", "mountPath": "/files"}],
}
MOST = merged(merged(BUCKET, yaml.safe_load(GUIDE)), {"gateway": {"replicas": 3, "name": "g", **VOLUMES}})


def pod(values: Values) -> dict[str, Any]:
    template: dict[str, Any] = one(render(values), "Deployment", GATEWAY)["spec"]["template"]
    return template


def sample(name: str) -> list[Manifest]:
    return list(yaml.safe_load_all((HERE / "samples" / name).read_text()))


def selects(selector: dict[str, Any], template: dict[str, Any]) -> bool:
    return bool(selector["matchLabels"].items() <= template["metadata"]["labels"].items())


class Service(unittest.TestCase):
    def test_it_is_absent_by_default_and_restarts_no_node(self) -> None:
        self.assertNotIn("gateway", str(render(NEEDED)))
        self.assertEqual(one(render(LEAST), "StatefulSet"), one(render(NEEDED), "StatefulSet"))
        self.assertIn(f"https://{GATEWAY}.agents.svc:8787", notes(LEAST, is_upgrade=True))

    def test_kubernetes_knows_every_field(self) -> None:
        own = [m for values in (LEAST, MOST) for m in render(values) if m["metadata"]["name"] == GATEWAY]
        for manifest in (
            own + sample("gateway-sidecar.yaml") + sample("agents-network-policy.yaml") + sample("agent.yaml")
        ):
            if manifest["kind"] not in ("Certificate", "ServiceMonitor"):
                kubernetes_validate.validate(manifest, "1.30", strict=True)

    def test_the_pod_is_restricted_and_has_nothing_of_the_nodes(self) -> None:
        spec, node = pod(MOST)["spec"], one(render(MOST), "StatefulSet")["spec"]["template"]["spec"]
        self.assertEqual(spec["securityContext"], node["securityContext"])
        self.assertEqual(spec["containers"][0]["securityContext"], node["containers"][0]["securityContext"])
        self.assertFalse(spec["automountServiceAccountToken"])
        self.assertNotIn("serviceAccountName", spec)
        for secret in ("assent-keys", f"{NAME}-tls", "bucket"):
            self.assertNotIn(f"'{secret}'", str(spec))
        self.assertNotIn("uris", one(render(MOST), "Certificate", GATEWAY)["spec"])

    def test_with_workload_identity_it_has_no_token(self) -> None:
        volumes = {volume["name"] for volume in pod(MOST)["spec"]["volumes"]}
        self.assertEqual(volumes, {"config", "certificates", "tools", "files"})

    def test_only_a_new_configuration_restarts_it(self) -> None:
        self.assertNotEqual(pod(merged(LEAST, {"gateway": {"config": "idle_seconds = 5"}})), pod(LEAST))
        self.assertEqual(pod(merged(LEAST, {"gateway": {"replicas": 0}, "replicas": 5})), pod(LEAST))

    def test_the_policies_admit_it_to_the_nodes_client_port_only(self) -> None:
        manifests, gateway = render(MOST), pod(MOST)
        ports = [
            port["port"]
            for rule in one(manifests, "NetworkPolicy")["spec"]["ingress"]
            for peer in rule.get("from", [])
            if "podSelector" in peer and selects(peer["podSelector"], gateway)
            for port in rule["ports"]
        ]
        self.assertEqual(ports, ["grpc"])
        own = one(manifests, "NetworkPolicy", GATEWAY)["spec"]
        self.assertTrue(selects(own["podSelector"], gateway))
        self.assertEqual(own["egress"][-1:], MOST["gateway"]["networkPolicy"]["egress"])
        self.assertIn(
            {"ports": [{"port": "https"}], "from": MOST["gateway"]["networkPolicy"]["clients"]}, own["ingress"]
        )

    def test_the_service_has_affinity_if_a_server_needs_it(self) -> None:
        url = 'url = "https://a.example/sse"'
        cases: list[tuple[Values, bool]] = [
            ({"config": '[mcp.a.stdio]\ncommand = ["a"]'}, True),
            ({"config": '[mcp.a]\nstdio = { command = ["a"] }'}, True),
            ({"config": 'mcp.a."stdio".command = ["a"]'}, True),
            ({"config": f'# Old.\n[mcp.a]\n{url}\ntransport = "sse"'}, True),
            ({"config": f"mcp.a = {{ {url}, transport='sse' }}"}, True),
            ({"config": f'[mcp.a]\n{url}\n# transport = "sse"'}, False),
            ({"config": '[tools.a.shell]\ncommand = ["a", "--stdio"]\nfolder = "."'}, False),
            ({"config": '[mcp.a.stdio]\ncommand = ["a"]', "sessionAffinity": "None"}, False),
            ({"sessionAffinity": "ClientIP"}, True),
        ]
        for gateway, has_affinity in cases:
            with self.subTest(gateway=gateway):
                service = one(render(merged(MOST, {"gateway": gateway})), "Service", GATEWAY)
                self.assertEqual(service["spec"].get("sessionAffinity"), "ClientIP" if has_affinity else None)
                kubernetes_validate.validate(service, "1.30", strict=True)

    def test_prometheus_finds_the_metrics(self) -> None:
        manifests = render(MOST)
        monitor, service = one(manifests, "ServiceMonitor", GATEWAY)["spec"], one(manifests, "Service", GATEWAY)
        self.assertTrue(selects(monitor["selector"], service))
        [target] = [
            port["targetPort"] for port in service["spec"]["ports"] if {"port": port["name"]} in monitor["endpoints"]
        ]
        [port] = [
            port["containerPort"] for port in pod(MOST)["spec"]["containers"][0]["ports"] if port["name"] == target
        ]
        self.assertIn(f'metrics_listen = "[::]:{port}"', one(manifests, "ConfigMap", GATEWAY)["data"]["gateway.toml"])

    def test_what_cannot_work_is_explained(self) -> None:
        own_certificate = {"certificates": {"certManager": False, "secret": "nodes"}}
        cases: list[tuple[Values, str]] = [
            ({"gateway": {"tokenSecret": ""}}, "assent credential issue"),
            ({"gateway": {"workloadIdentity": {"tenant": "acme"}}}, "needs issuers"),
            ({"gateway": {"callers": []}}, "gateway.callers is missing"),
            ({"gateway": {"callers": [{"subject": "a", "secret": "token"}]}}, "its own token"),
            ({"gateway": {"callers": [{"subject": "a b", "secret": "a"}]}}, "subject"),
            ({"gateway": {"config": '[mcp.a]\nurl = "https://a.example"'}}, "gateway.networkPolicy.egress"),
            (own_certificate, "gateway.certificateSecret"),
            ({**own_certificate, "gateway": {"certificateSecret": "nodes"}}, "act as a node"),
        ]
        for changes, words in cases:
            with self.subTest(words=words), self.assertRaisesRegex(HelmError, words):
                render(merged(LEAST, changes))


class Samples(unittest.TestCase):
    def test_agents_reach_the_gateway_and_dns_and_tools_admit_only_the_gateway(self) -> None:
        agents, tools = (policy["spec"] for policy in sample("agents-network-policy.yaml"))
        to_gateway, to_dns = agents["egress"]
        [[gateway], [dns], [admitted]] = to_gateway["to"], to_dns["to"], tools["ingress"][0]["from"]
        self.assertEqual(admitted, gateway)
        self.assertTrue(selects(gateway["podSelector"], pod(LEAST)))
        self.assertFalse(selects(gateway["podSelector"], one(render(LEAST), "StatefulSet")["spec"]["template"]))
        [https] = [port for port in pod(LEAST)["spec"]["containers"][0]["ports"] if port["name"] == "https"]
        self.assertEqual(to_gateway["ports"], [{"port": https["containerPort"]}])
        self.assertEqual((set(dns), {port["port"] for port in to_dns["ports"]}), (set(gateway), {53}))

    def test_the_sidecars_agent_mounts_nothing(self) -> None:
        [agent] = one(sample("gateway-sidecar.yaml"), "Deployment", "claims")["spec"]["template"]["spec"]["containers"]
        self.assertNotIn("volumeMounts", agent)


@unittest.skipUnless(PROGRAMS, "check.sh was called without PROGRAMS")
class Configuration(unittest.TestCase):
    def check(self, data: dict[str, str], container: dict[str, Any]) -> None:
        """Has the gateway check a ConfigMap, with each file that it names in a directory that the container mounts."""
        mounts = {mount["mountPath"] for mount in container["volumeMounts"]}
        with tempfile.TemporaryDirectory() as name:
            folder = Path(name)
            keys = [f"{PROGRAMS}/assent", "keys", "dev", "--out", name, "--origin", "a/b", "--nodes", "g"]
            subprocess.run(keys, check=True, capture_output=True)
            pem = {"ca.crt": "ca.pem", "tls.crt": "node-g.pem", "tls.key": "node-g.key"}
            known = {"root.pub": ROOT_KEY, **{key: (folder / file).read_text() for key, file in pem.items()}}
            for file, text in data.items():
                for directory, base in re.findall(r'"(/[a-z]+)/([^"]+)"', text):
                    self.assertIn(directory, mounts)
                    path = folder / directory[1:] / base
                    path.parent.mkdir(exist_ok=True)
                    path.write_text(known.get(base, secrets.token_hex()))
                    path.chmod(0o640)
                (folder / file).write_text(text.replace('"/', f'"{folder}/'))
            command = [f"{PROGRAMS}/assent-gateway", "check", "--offline", "--config", f"{folder}/gateway.toml"]
            checked = subprocess.run(command, capture_output=True, text=True, check=False)
            self.assertEqual(checked.returncode, 0, checked.stdout + checked.stderr)

    def test_the_gateway_accepts_the_charts_configuration(self) -> None:
        for values in (LEAST, MOST, merged(MOST, {"gateway": LEAST["gateway"]})):
            self.check(one(render(values), "ConfigMap", GATEWAY)["data"], pod(values)["spec"]["containers"][0])

    def test_the_gateway_accepts_the_sidecars_configuration(self) -> None:
        config, _, deployment = sample("gateway-sidecar.yaml")
        self.check(config["data"], deployment["spec"]["template"]["spec"]["initContainers"][0])
