"""What the key tests share: a directory and an environment per test, a cluster under load, and a whole rotation."""

import json
import os
import shutil
import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

from local_cluster import ORIGIN, Cluster, Node, Process, get, until

PROGRAMS, RUNS = Path(os.environ["ASSENT_PROGRAMS"]), Path(os.environ["ASSENT_RUNS"])
POLICY = """
name: notes
version: "1"
tools: [{name: note.read, class: note, action: read, inputs: {text: {type: string, required: true}}}]
principals: [{subject: agent, capabilities: [{class: note, actions: [read]}]}]
rules: [{id: read-notes, match: {toolClass: note}, decision: allow, reason: notes are for reading}]
"""
GENESIS = ("keys", "genesis", "--origin", ORIGIN, "--seal-entries", "9", "--seal-seconds", "9", "--quorum", "1")


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = RUNS / self.id()
        self.directory.mkdir()
        environment = mock.patch.dict(os.environ)
        environment.start()
        self.addCleanup(environment.stop)

    def run_program(self, *words: str | Path, **environment: str) -> subprocess.CompletedProcess[str]:
        command = [PROGRAMS / words[0], *words[1:]]
        variables = {**os.environ, **environment}
        return subprocess.run(command, cwd=self.directory, env=variables, capture_output=True, text=True, timeout=120)

    def succeeds(self, *words: str | Path, **environment: str) -> str:
        done = self.run_program(*words, **environment)
        self.assertEqual(done.returncode, 0, f"{words}: {done.stdout}{done.stderr}")
        return done.stdout

    def fails(self, cause: str, *words: str | Path, **environment: str) -> None:
        """The command names the cause and writes no file."""
        before = set(self.directory.iterdir())
        done = self.run_program(*words, **environment)
        self.assertIn(done.returncode, (1, 2), f"{words}: {done.stdout}{done.stderr}")
        self.assertIn(cause, done.stderr)
        self.assertEqual(set(self.directory.iterdir()), before)

    def secret(self, name: str, text: str) -> Path:
        path = self.directory / name
        path.touch(0o600)
        path.write_text(text)
        return path

    def spawn(self, *command: str | Path) -> Process:
        process = Process(command, self.directory / f"{Path(command[0]).name}.log")
        self.addCleanup(process.kill)
        return process

    def start_cluster(self, kms: str, root: str | None = None, **node_environment: str) -> Cluster:
        """Three nodes with wrapped keys, and a tenant with a policy. `root` names a remote root key."""
        cluster = Cluster(self.directory / "cluster", PROGRAMS)
        self.addCleanup(cluster.stop)
        cluster.environment = node_environment
        for name in ["log.key", "log.pub", "storage.key", *(["root.key", "root.pub"] if root else [])]:
            (cluster.keys / name).unlink()
        for kind in ("log", "storage"):
            cluster.assent("keys", kind, "--kms", kms, "--out", cluster.keys / f"{kind}.key")
        if root:
            cluster.assent("keys", "root", "--kms", root, "--out", cluster.keys / "root.key")
        cluster.create()
        cluster.assent(
            "policy", "activate", self.secret("notes.yaml", POLICY), "--tenant", "acme", "--environment", "prod"
        )
        issue = ("credential", "issue", "--tenant", "acme", "--name", "auditor", "--role", "auditor")
        cluster.assent(*issue, "--out", cluster.folder / "auditor.token")
        return cluster

    def decide(self, cluster: Cluster, text: str) -> int:
        """Has a call allowed, and returns its entry's position."""
        call = ("evaluate", "--tool", "note.read", "--inputs", json.dumps({"text": text}), "--run", text)
        answer = cluster.assent("--json", "--deadline", "50", "--token-file", cluster.folder / "agent.token", *call)
        return int(json.loads(answer)["seq"])

    def seal(self, cluster: Cluster, text: str) -> None:
        """Records a call and waits until it is anchored, and so in the backup."""
        seq = self.decide(cluster, text)
        until("the call is anchored", lambda: int(cluster.info()["last_anchored_size"]) > seq)

    def payloads(self, cluster: Cluster, text: str) -> int:
        """The number of payloads that decrypt and contain the text."""
        find = ("payload", "find", text, "--partial", "--scope", "payload")
        found = json.loads(cluster.assent("--json", "--token-file", cluster.folder / "auditor.token", *find))
        self.assertEqual(found["search"]["not_opened"], {"erased": 0, "missing": 0})
        return len(found["payloads"])

    def verify(self, cluster: Cluster) -> None:
        self.assertIn(
            "VALID", self.succeeds("assent-verify", cluster.anchors, "--root-key", cluster.keys / "root.pub").split()
        )

    def rotate_under_load_and_restore(self, cluster: Cluster) -> None:
        key, saved, old = cluster.keys / "storage.key", cluster.keys / "saved.key", cluster.keys / "old.key"
        shutil.copy(key, old)
        self.seal(cluster, "mark-before")
        until("the backup has a copy", lambda: any(cluster.backups.glob("**/copies/*[0-9]")))
        keep(cluster, "before")
        stop = threading.Event()

        def load() -> int:
            count = 0
            while not stop.is_set():
                self.decide(cluster, f"load-{count}")
                count += 1
            return count

        with ThreadPoolExecutor(1) as pool:
            calls = pool.submit(load)
            try:
                cluster.assent("keys", "rotate", "add", key)
                cluster.restart()
                all_report(cluster, "has the next key")
                self.assertIn("has the next key", cluster.assent("doctor", may_fail=True))
                cluster.assent("keys", "rotate", "activate", key)
                late = cluster.nodes[2]
                for node in cluster.nodes[:2]:
                    node.stop()
                    node.start()
                    cluster.settle()
                self.assertNotIn("differs", "".join(get(node.http, "/health/ready") for node in cluster.nodes))
                # The last node stays down, so the new key's first leader adds to a backup under the old key.
                late.stop()
                self.seal(cluster, "mark-during")
                keep(cluster, "during")
                too_early = cluster.keys / "new.key"
                shutil.copy(key, too_early)
                cluster.assent("keys", "rotate", "finish", too_early, "--save", cluster.keys / "unused.key")
                self.fails("keys.storage lacks", "assentd", "run", "--config", with_key(late, too_early))
                late.start()
                all_report(cluster, "no longer needs the previous key")
                cluster.assent("keys", "rotate", "finish", key, "--save", saved)
                cluster.restart()
            finally:
                stop.set()
        self.assertGreater(calls.result(), 10)
        self.seal(cluster, "mark-after")
        keep(cluster, "after")
        self.assertEqual(self.payloads(cluster, "load-"), calls.result())
        all_report(cluster, '"warnings":[]')
        self.verify(cluster)
        cluster.stop()
        print(f"\n  {calls.result()} calls during the rotation, none failed", flush=True)

        self.fails("storage key", "assentd", "run", "--config", with_key(cluster.nodes[0], old))
        for backup, wrong in (("before", key), ("after", old)):
            config = with_key(Node(cluster, f"wrong-{backup}"), wrong, like=cluster.nodes[0])
            source = cluster.folder / backup / "backups"
            self.fails("cannot decrypt the backup", "assentd", "restore", "--config", config, "--from", source)
        for marks, (backup, file) in enumerate((("before", saved), ("during", saved), ("after", key)), start=1):
            self.restore(cluster, backup, file, marks)

    def restore(self, cluster: Cluster, backup: str, key: Path, marks: int) -> None:
        """Restores with `key`, and then runs the ledger with only the cluster's current key."""
        node, kept = cluster.nodes[0], cluster.folder / backup
        for directory in (node.data, cluster.anchors, cluster.backups):
            shutil.rmtree(directory, ignore_errors=True)
        shutil.copytree(kept / "anchors", cluster.anchors)
        restore = ("assentd", "restore", "--config", with_key(node, key))
        report = self.succeeds(*restore, "--from", kept / "backups", "--out", kept)
        self.assertNotIn("warning", report)
        root = ("--root-secret", cluster.keys / "root.key")
        cluster.assent("keys", "lineage", *root, "--out", kept / "signed", kept / "lineage")
        self.succeeds(*restore, "--lineage", kept / "signed")
        node.start()
        until("the restored node is ready", node.is_ready)
        cluster.assent("cluster", "endorse", *root)
        self.decide(cluster, "restored")
        self.assertEqual(self.payloads(cluster, "mark-"), marks)
        node.stop()
        print(f"  backup from {backup}: {report.splitlines()[0]}", flush=True)


def with_key(node: Node, key: Path, like: Node | None = None) -> Path:
    """Writes a second configuration for the node, with another storage key."""
    source = like or node
    text = (source.folder / "assentd.toml").read_text().replace(str(source.data), str(node.data))
    config = node.folder / "other.toml"
    config.write_text(text.replace("/storage.key", f"/{key.name}"))
    return config


def keep(cluster: Cluster, name: str) -> None:
    """Copies the archive and the backup as of one moment.

    The leader writes every second, and a whole copy can take longer than that, so each pass copies only what has changed.
    """
    kept = cluster.folder / name
    copied: dict[str, tuple[int, int]] = {}

    def versions() -> dict[str, tuple[int, int]]:
        walks = (os.walk(directory) for directory in (cluster.anchors, cluster.backups))
        paths = (os.path.join(parent, file) for walk in walks for parent, _, files in walk for file in files)
        stats = {path: os.stat(path) for path in paths}
        return {path: (stat.st_size, stat.st_mtime_ns) for path, stat in stats.items()}

    def caught_up() -> bool:
        try:
            current = versions()
            for path in copied.keys() - current.keys():
                (kept / os.path.relpath(path, cluster.folder)).unlink()
                del copied[path]
            for path, version in current.items() - copied.items():
                target = kept / os.path.relpath(path, cluster.folder)
                target.parent.mkdir(parents=True, exist_ok=True)
                target.write_bytes(Path(path).read_bytes())
                copied[path] = version
            return versions() == copied
        except FileNotFoundError:
            # The leader renamed or deleted a listed file.
            return False

    until("the backup is copied", caught_up)


def all_report(cluster: Cluster, text: str) -> None:
    until(
        f"every node reports: {text}",
        lambda: all(text in get(node.http, "/health/ready") for node in cluster.nodes),
        240,
    )
