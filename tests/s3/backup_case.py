"""Shared steps of the backup tests: a cluster that backs up to a bucket, and the recovery runbook."""

import json
import re
import shutil

from local_cluster import Node, get, until

from case import Case

SHORT_DEADLINE = "\n[erasure]\nwithin_minutes = 1"


class BackupCase(Case):
    def back_up_to(self, url: str, settings: str = "") -> None:
        self.backup_url, self.cluster.backup = url, f'url = "{url}"{settings}'

    def warnings(self) -> str:
        return "".join(get(node.http, "/health/ready") for node in self.cluster.nodes)

    def warned(self, text: str) -> None:
        until(f"a node warns of {text!r}; see {self.folder}", lambda: text in self.warnings(), 90)

    def copy_reasons(self) -> list[str]:
        logs = "".join((node.folder / "log").read_text() for node in self.cluster.nodes)
        return re.findall(r"wrote a new copy.*reason\W+(\w+)", logs)

    def backed_up(self) -> None:
        def is_current() -> bool:
            return not any(self.metric("backup_broken") + self.metric("backup_behind_seconds"))

        until(f"the backup is current; see {self.folder}", lambda: bool(self.copy_reasons()) and is_current(), 120)

    def lose_all_nodes(self) -> str:
        """Kills the nodes and deletes their data. Returns the size and root, as a restore prints them."""
        self.anchored()
        self.backed_up()
        info = self.cluster.info()
        for node in self.cluster.nodes:
            node.kill()
            shutil.rmtree(node.data)
        return f"{info['size']} entries, root {info['root']}"

    def restore(self, *words: str, code: int = 0) -> str:
        command = ("assentd", "restore", "--config", "n1/assentd.toml", *(words or ("--from", self.backup_url)))
        return self.program(*command, code=code, environment=self.cluster.environment)

    def continue_ledger(self) -> Node:
        root, node = ("--root-secret", "keys/root.key"), self.cluster.nodes[0]
        self.program("assent", "keys", "lineage", *root, "--out", "signed", "restored/lineage")
        self.restore("--lineage", "signed")
        node.start()
        until("the restored node is ready", node.is_ready)
        self.program("assent", "cluster", "endorse", *root)
        return node

    def payloads(self, text: str, *more: str) -> int:
        """The number of readable payloads that contain the text."""
        token = self.folder / "auditor.token"
        if not token.exists():
            self.assent("credential", "issue", "--tenant", "acme", "--name", "a", "--role", "auditor", "--out", token)
        find = ("payload", "find", text, "--scope", "payload", *more)
        return len(json.loads(self.assent("--json", "--token-file", token, *find))["payloads"])

    def erase(self, text: str) -> None:
        plan = str(self.folder / f"{text}.jsonl")
        self.assertGreater(self.payloads(text, "--out", plan), 0)
        self.assent("payload", "erase", "--tenant", "acme", "--receipt", plan, "--yes")

    def erase_and_restore(self) -> None:
        """Exercises writing, listing, deleting and reading. The erasure deadline must be short."""
        self.decide(1, "forgotten")
        self.backed_up()
        self.erase("forgotten")
        until("the erasure is complete", lambda: not any(self.metric("erasure_pending")), 120)
        self.assertIn(self.lose_all_nodes(), self.restore())
