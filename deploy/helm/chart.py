"""Renders the chart as Helm does, for the tests beside this file."""

from pathlib import Path
from typing import Any

import yaml
from helm_python import Chart

Values = dict[str, Any]
Manifest = dict[str, Any]

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
FOLDER = HERE / "assent"
NAME, NAMESPACE = "fleet", "agents"
# Any public key: the node takes no other digits.
ROOT_KEY = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"

# What an installation has to say, and nothing else.
NEEDED: Values = {
    "origin": "ledger.example/fleet",
    "rootKey": ROOT_KEY,
    "image": {"repository": "registry.example/assent"},
    "keys": {"secret": "assent-keys"},
    "certificates": {"certManager": True},
    "anchor": {"storageClass": "shared"},
}

# Every branch of the templates that NEEDED leaves out.
ALL: Values = {
    "origin": "ledger.example/fleet",
    "rootKey": ROOT_KEY,
    "image": {"repository": "registry.example/assent", "tag": "sha256:" + "0b" * 32, "pullSecrets": ["registry"]},
    "replicas": 5,
    "keys": {"secret": "assent-keys", "earlier": ["log-1.key", "log-2.key"]},
    "certificates": {
        "certManager": True,
        "issuer": {"name": "fleet", "kind": "ClusterIssuer"},
        "dnsNames": ["ledger.example"],
    },
    "data": {"size": "1Ti", "storageClass": "local"},
    "anchor": {"claim": "worm"},
    "backup": {"claim": "backups"},
    "settings": {
        "backup": {"copy_hours": 6},
        "limits": {"disk_reserve_bytes": 1073741824},
        "raft": {"election_ms_min": 1000, "election_ms_max": 2000},
    },
    "listen": "[::]",
    "service": {"type": "LoadBalancer", "annotations": {"example/internal": "true"}},
    "nodeSelector": {"disk": "nvme"},
    "tolerations": [{"key": "ledger", "operator": "Exists"}],
    "priorityClassName": "important",
    "podAnnotations": {"example/note": "a"},
    "podLabels": {"example/team": "platform"},
    "networkPolicy": {
        "clients": [{"podSelector": {"matchLabels": {"agent": "true"}}}],
        "monitoring": [{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "monitoring"}}}],
        "egress": [{"to": [{"ipBlock": {"cidr": "192.0.2.0/24"}}], "ports": [{"port": 4317}]}],
    },
    "monitoring": {"serviceMonitor": True, "rules": True, "dashboards": True, "labels": {"release": "prometheus"}},
}

CERTIFICATE = (ROOT / "testdata/timestamps/root.pem").read_text()
# The same with a bucket, and outsiders who attest.
BUCKET: Values = {
    **ALL,
    "serviceAccount": "ledger",
    "backup": {"url": "s3://spare/fleet?region=eu-central-1&profile=backup"},
    "history": {"keep": "7d", "allowUnproven": True, "cacheBytes": 268435456},
    "anchor": {
        "url": "s3://books/fleet?region=eu-central-1&endpoint=https://s3.example",
        "lock": {"mode": "compliance", "days": 365, "governance_classes": [30], "legal_hold": True},
        "retainDays": 365,
        "credentialsSecret": "bucket",
        "ca": CERTIFICATE,
        "witnesses": [
            {
                "url": "https://witness.example",
                "key": "witness.example+82bca4dd+BNdamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea",
            }
        ],
        "timeAuthorities": [{"url": "https://time.example", "certificate": CERTIFICATE}],
    },
}

# Workloads authenticate with their own tokens.
FEDERATED: Values = {
    **NEEDED,
    "grpcCertificates": False,
    "issuers": [
        {"url": "https://kubernetes.default.svc.cluster.local", "inCluster": True, "tenants": ["acme"]},
        {"url": "spiffe://example.org", "keysUrl": "https://spire.example:8443/bundle"},
    ],
}


def merged(values: Values, changes: Values) -> Values:
    """The values with others over them, as a second `--values` does it."""
    both = {**values, **changes}
    for key in values.keys() & changes.keys():
        if isinstance(values[key], dict) and isinstance(changes[key], dict):
            both[key] = merged(values[key], changes[key])
    return both


class OnceLoader(yaml.SafeLoader):
    """Refuses a key that is there twice, as Kubernetes does."""

    def construct_mapping(self, node: yaml.MappingNode, deep: bool = False) -> dict[Any, Any]:
        keys = [self.construct_object(key, deep=True) for key, _ in node.value]
        if len(keys) != len(set(keys)):
            raise yaml.constructor.ConstructorError(None, None, f"a key is there twice: {keys}", node.start_mark)
        return super().construct_mapping(node, deep)


def render(values: Values) -> list[Manifest]:
    """Everything that an installation with these values makes."""
    with Chart.load(FOLDER) as chart:
        files = chart.render(values, name=NAME, namespace=NAMESPACE, is_install=True)
    texts = [text for path, text in files.items() if path.endswith(".yaml")]
    return [manifest for text in texts for manifest in yaml.load_all(text, Loader=OnceLoader) if manifest]


def notes(values: Values, is_upgrade: bool) -> str:
    """What Helm says at the end."""
    with Chart.load(FOLDER) as chart:
        files = chart.render(values, name=NAME, namespace=NAMESPACE, is_install=not is_upgrade, is_upgrade=is_upgrade)
    return files["assent/templates/NOTES.txt"]


def one(manifests: list[Manifest], kind: str, name: str = NAME) -> Manifest:
    """The manifest of a kind and a name."""
    [found] = [m for m in manifests if m["kind"] == kind and m["metadata"]["name"] == name]
    return found
