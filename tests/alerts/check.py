"""Causes each alert in turn, on real nodes and under a real Prometheus: check.py FOLDER PROGRAMS OLDER"""

import json
import shutil
import sys
import time
import uuid
from pathlib import Path
from typing import Any

import yaml
from local_cluster import Cluster, Process, free_port, get, until
from rocksdict import AccessType, DBCompressionType, Options, Rdict

RULES = Path(__file__).resolve().parents[2] / "deploy/helm/assent/files/alerts.yaml"
# These depend on the disk of the machine that runs the test.
HOST_ALERTS = ("AssentDiskLow", "AssentDiskFilling")
# The backup may be a minute behind.
FIRES_SECONDS = 120
# The rate of calls that were turned away looks back over five minutes.
RESOLVES_SECONDS = 400
CALLS = 200


class Alerts:
    """Prometheus over the nodes, with the rules as they are shipped but for `for`."""

    def __init__(self, folder: Path, cluster: Cluster) -> None:
        self._port = free_port()
        rules = yaml.safe_load(RULES.read_text())
        self.names = {rule["alert"] for group in rules["groups"] for rule in group["rules"]}
        self.seen: set[str] = set()
        for rule in rules["groups"][0]["rules"]:
            rule["for"] = "3s"
        (folder / "rules.yaml").write_text(yaml.safe_dump(rules))
        targets = [{"targets": [f"127.0.0.1:{node.http}"], "labels": {"instance": node.name}} for node in cluster.nodes]
        config = {
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": ["rules.yaml"],
            "scrape_configs": [{"job_name": "fleet", "static_configs": targets}],
        }
        (folder / "prometheus.yaml").write_text(yaml.safe_dump(config))
        shutil.rmtree(folder / "prometheus", ignore_errors=True)
        self._process = Process(
            [
                "prometheus",
                f"--config.file={folder}/prometheus.yaml",
                f"--storage.tsdb.path={folder}/prometheus",
                f"--web.listen-address=127.0.0.1:{self._port}",
            ],
            folder / "prometheus.log",
        )
        until("Prometheus is ready", lambda: "Ready" in get(self._port, "/-/ready"))

    def firing(self) -> dict[str, str]:
        """The alerts that fire, each with its summary."""
        answer: dict[str, Any] = json.loads(get(self._port, "/api/v1/alerts"))
        alerts = [alert for alert in answer["data"]["alerts"] if alert["state"] == "firing"]
        found = {alert["labels"]["alertname"]: alert["annotations"]["summary"] for alert in alerts}
        return {name: summary for name, summary in found.items() if name not in HOST_ALERTS}

    def fires(self, name: str) -> None:
        until(f"{name} fires", lambda: name in self.firing(), FIRES_SECONDS)
        self.seen.add(name)
        print(f"fires     {name}: {self.firing().get(name, '')}", flush=True)

    def resolves(self, name: str) -> None:
        until(f"{name} resolves", lambda: name not in self.firing(), RESOLVES_SECONDS)
        print(f"resolves  {name}", flush=True)

    def stop(self) -> None:
        self._process.stop()


def overload(cluster: Cluster, alerts: Alerts) -> None:
    """Many calls at once, for queues with room for one. Resolves last: the rule looks back over minutes."""
    calls = cluster.folder / "calls.jsonl"
    calls.write_text('{"tool": "mail.send", "inputs": {}}\n' * CALLS)
    until_fired = time.monotonic() + FIRES_SECONDS
    while "AssentOverloaded" not in alerts.firing() and time.monotonic() < until_fired:
        cluster.assent("--token-file", cluster.folder / "agent.token", "evaluate", "--many", calls, may_fail=True)
    alerts.fires("AssentOverloaded")


def certificate(cluster: Cluster, alerts: Alerts) -> None:
    cluster.nodes[0].certify(days=10)
    alerts.fires("AssentCertificateEnds")
    cluster.nodes[0].certify(days=90)
    alerts.resolves("AssentCertificateEnds")


def clock(cluster: Cluster, alerts: Alerts) -> None:
    cluster.nodes[1].set_clock(ahead_seconds=30)
    alerts.fires("AssentClockOff")
    cluster.nodes[1].set_clock(ahead_seconds=0)
    alerts.resolves("AssentClockOff")


def storage(cluster: Cluster, alerts: Alerts) -> None:
    """A shared folder is not mounted: something else is in its place."""
    for folder, alert in ((cluster.anchors, "AssentAnchorLate"), (cluster.backups, "AssentBackupLate")):
        away = cluster.folder / "away"
        folder.rename(away)
        folder.write_text("")
        cluster.assent("tenant", "create", alert.lower())
        alerts.fires(alert)
        folder.unlink()
        away.rename(folder)
        alerts.resolves(alert)


def outsiders(cluster: Cluster, alerts: Alerts) -> None:
    """A witness does not answer, and then is asked no more."""
    key = cluster.assent("witness", "log-key", cluster.keys / "log.pub").strip()
    silent = f'witness = [{{ url = "http://127.0.0.1:{free_port()}", key = "{key}" }}]'
    for anchor, watch in ((f"{cluster.anchor}\n{silent}", alerts.fires), (cluster.anchor, alerts.resolves)):
        cluster.anchor = anchor
        cluster.restart()
        watch("AssentNotAttested")


def pretence(cluster: Cluster, alerts: Alerts) -> None:
    """A trial of the storage has failed, and a later one has not. `make test-s3` has a server that fails it."""
    for result, watch in (("failed", alerts.fires), ("proven", alerts.resolves)):
        check = {"storage": "file:anchors", "write_once": result, "reason": "tried", "request_id": request_id()}
        cluster.ask("/v1/archive/checks", cluster.keys / "operator.token", check)
        watch("AssentStorageNotWriteOnce")


def request_id() -> str:
    """A UUID of version 7."""
    return str(uuid.UUID(f"{time.time_ns() // 1_000_000:012x}7{uuid.uuid4().hex[13:]}"))


def disk(cluster: Cluster, alerts: Alerts) -> None:
    """A reserve that no disk has."""
    node = cluster.nodes[2]
    for reserve_bytes, watch in ((1 << 60, alerts.fires), (1 << 20, alerts.resolves)):
        node.stop()
        node.configure(reserve_bytes=reserve_bytes)
        node.start()
        watch("AssentDiskFull")


def log_key(cluster: Cluster, alerts: Alerts) -> None:
    """Whoever leads has another log key than the one that is endorsed."""
    for key, watch in (("other.key", alerts.fires), ("log.key", alerts.resolves)):
        for node in cluster.nodes:
            node.stop()
            node.configure(log_key=key)
            node.start()
        watch("AssentSealLate")


def losses(cluster: Cluster, alerts: Alerts) -> None:
    """One node is lost, then two, then all."""
    one, two, three = cluster.nodes
    one.stop()
    alerts.fires("AssentNodeDown")
    two.stop()
    alerts.fires("AssentNoLeader")
    three.stop()
    time.sleep(10)
    alerts.fires("AssentNoLeader")
    cluster.start()
    alerts.resolves("AssentNoLeader")
    alerts.resolves("AssentNodeDown")


def restored(cluster: Cluster, alerts: Alerts) -> None:
    """All nodes start from a backup, while the archive knows later entries. Then from what they had."""
    cluster.stop()
    for node in cluster.nodes:
        shutil.copytree(node.data, node.folder / "backup")
    cluster.start()
    cluster.settle()
    cluster.assent("tenant", "create", "later")
    size = int(cluster.info()["size"])
    until("the later entries are anchored", lambda: int(cluster.info()["last_anchored_size"]) >= size)
    cluster.stop()
    for node in cluster.nodes:
        node.data.rename(node.folder / "newest")
        (node.folder / "backup").rename(node.data)
    cluster.start()
    alerts.fires("AssentHeld")
    cluster.stop()
    for node in cluster.nodes:
        shutil.rmtree(node.data)
        (node.folder / "newest").rename(node.data)
    cluster.start()
    alerts.resolves("AssentHeld")


def contradiction(cluster: Cluster, alerts: Alerts) -> None:
    """A bit of a node's tree is flipped, so that the others contradict it at the next seal. A new node takes its place."""
    cluster.settle()
    node = cluster.nodes[2]
    node.stop()
    [database] = [entry for entry in (node.data / "db").iterdir() if entry.is_dir()]
    raw = Options(raw_mode=True)
    # The node's own library has no Snappy.
    raw.set_compression_type(DBCompressionType.none())
    columns = {name: raw for name in Rdict.list_cf(str(database))}
    opened = Rdict(str(database), raw, column_families=columns, access_type=AccessType.read_write())
    meta = opened.get_column_family("meta")
    head = bytearray(bytes(meta[b"head"] or b""))
    head[-1] ^= 1
    meta[b"head"] = bytes(head)
    meta.close()
    opened.close()
    node.start()
    alerts.fires("AssentFenced")
    voters = [str(json.loads(file.read_text())["node"]) for file in cluster.identities]
    join_outdated(cluster, alerts)
    node.stop()
    shutil.rmtree(node.data)
    identity = node.identify()
    node.start()
    cluster.assent("cluster", "add-learner", identity)
    new = [*voters[:2], json.loads(identity.read_text())["node"]]
    until("the new node votes", lambda: bool(cluster.assent("cluster", "voters", *new, may_fail=True)))
    alerts.resolves("AssentFenced")
    alerts.resolves("AssentOutdated")
    alerts.fires("AssentVoterUnendorsed")
    cluster.assent("cluster", "endorse", "--root-secret", cluster.keys / "root.key")
    alerts.resolves("AssentVoterUnendorsed")


def join_outdated(cluster: Cluster, alerts: Alerts) -> None:
    """A new node runs a release that cannot read the ledger's commands, and is removed again."""
    node = cluster.nodes[2]
    node.stop()
    cluster.assent("tenant", "retain", "acme", "--days", "30")
    shutil.rmtree(node.data)
    identity = node.identify()
    # The first release knows no backups.
    config = node.folder / "assentd.toml"
    config.write_text(config.read_text().replace("backup =", "# backup ="))
    node.start(Path(sys.argv[3]))
    cluster.assent("cluster", "add-learner", identity)
    alerts.fires("AssentOutdated")
    cluster.assent("cluster", "remove", json.loads(identity.read_text())["node"])
    node.configure()


CASES = (
    overload,
    certificate,
    clock,
    storage,
    pretence,
    outsiders,
    disk,
    log_key,
    losses,
    restored,
    contradiction,
)


def main() -> None:
    folder, programs = Path(sys.argv[1]), Path(sys.argv[2])
    cluster = Cluster(folder / "cluster", programs)
    # A queue with room for one command, so that a few callers are too many.
    cluster.queue_commands = 1
    cluster.environment["LD_PRELOAD"] = str(folder / "shifted_clock.so")
    alerts = None
    try:
        cluster.create()
        alerts = Alerts(folder, cluster)
        time.sleep(10)
        if alerts.firing():
            raise SystemExit(f"fires on a working cluster: {alerts.firing()}")
        print("quiet     on a working cluster", flush=True)
        for case in CASES:
            case(cluster, alerts)
        alerts.resolves("AssentOverloaded")
        print(f"not caused: {', '.join(sorted(alerts.names - alerts.seen)) or 'none'}")
        if alerts.firing():
            raise SystemExit(f"still fires at the end: {alerts.firing()}")
    finally:
        cluster.stop()
        if alerts:
            alerts.stop()


if __name__ == "__main__":
    main()
