"""Alerts and dashboards speak of what a node exports, and the rules do what they say."""

import json
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any

import yaml

from chart import ALL, FOLDER, HERE, NAME, ROOT, one, render

RULES = FOLDER / "files" / "alerts.yaml"
DASHBOARDS = sorted((FOLDER / "files" / "dashboards").glob("*.json"))
METRIC = re.compile(r"\b(?:assent|process)_[a-z_]+\b")
# What Prometheus adds to the name of a metric, by its type.
SUFFIXES = {"Counter": ("_total",), "Histogram": ("_bucket", "_count", "_sum")}


def exported(source: Path, prefix: str) -> set[str]:
    """The names under which a source file of the node registers its metrics."""
    text = source.read_text()
    kinds = {name: kind for name, kind in re.findall(r"(?m)^    (\w+): ([^;{\n]+),$", text)}
    found = set()
    fields = re.findall(r'register\(\s*"(\w+)",[^;]*?(\w+)\.clone\(\)\s*,?\s*\)', text)
    fields += [(name, field) for field, name in re.findall(r'(\w+): add\(\s*r,\s*"(\w+)"', text)]
    for name, field in fields:
        kind = next((k for k in SUFFIXES if re.search(rf"\b{k}\b", kinds.get(field, ""))), "")
        found |= {f"{prefix}{name}{suffix}" for suffix in SUFFIXES.get(kind, ("",))}
    return found


def rules() -> list[dict[str, Any]]:
    return [rule for group in yaml.safe_load(RULES.read_text())["groups"] for rule in group["rules"]]


def queries(board: Path) -> list[str]:
    panels = json.loads(board.read_text())["panels"]
    return [target["expr"] for panel in panels for target in panel.get("targets", [])]


class Names(unittest.TestCase):
    def test_the_node_exports_what_is_asked_for(self) -> None:
        api = ROOT / "node/src/api"
        own = exported(api / "metrics.rs", "assent_") | exported(api / "observed.rs", "assent_")
        own |= exported(api / "tenant_metrics.rs", "assent_")
        known = own | exported(api / "history_metrics.rs", "assent_") | exported(api / "process.rs", "")
        self.assertIn("assent_raft_leader", known)
        self.assertIn("assent_decisions_total", known)
        self.assertIn("process_open_fds", known)
        asked = {RULES: [rule["expr"] for rule in rules()], **{board: queries(board) for board in DASHBOARDS}}
        for place, expressions in asked.items():
            self.assertEqual(set(METRIC.findall(" ".join(expressions))) - known, set(), place)


class Alerts(unittest.TestCase):
    def test_each_says_what_is_wrong_and_what_to_do(self) -> None:
        names = [rule["alert"] for rule in rules()]
        self.assertEqual(len(names), len(set(names)))
        for rule in rules():
            with self.subTest(alert=rule["alert"]):
                self.assertIn(rule["labels"]["severity"], ("critical", "warning"))
                self.assertEqual(set(rule["annotations"]), {"summary", "description"})

    def test_the_chart_brings_the_same_rules(self) -> None:
        self.assertEqual(one(render(ALL), "PrometheusRule")["spec"], yaml.safe_load(RULES.read_text()))

    @unittest.skipUnless(shutil.which("promtool"), "promtool is not installed; Debian has it in the package prometheus")
    def test_they_fire_when_they_should(self) -> None:
        for command in (["check", "rules", str(RULES)], ["test", "rules", "alerts_test.yaml"]):
            done = subprocess.run(["promtool", *command], cwd=HERE, capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


class Dashboards(unittest.TestCase):
    def test_the_chart_brings_them_unchanged(self) -> None:
        manifests = render(ALL)
        for path in DASHBOARDS:
            made = one(manifests, "ConfigMap", f"{NAME}-dashboard-{path.stem}")
            self.assertEqual(made["data"][f"assent-{path.name}"].strip(), path.read_text().strip())
            self.assertEqual(made["metadata"]["labels"]["grafana_dashboard"], "1")

    def test_panels_have_their_own_place(self) -> None:
        for path in DASHBOARDS:
            board = json.loads(path.read_text())
            taken: set[tuple[int, int]] = set()
            for panel in board["panels"]:
                at = panel["gridPos"]
                cells = {(x, y) for x in range(at["x"], at["x"] + at["w"]) for y in range(at["y"], at["y"] + at["h"])}
                self.assertFalse(taken & cells, panel["title"])
                self.assertLessEqual(at["x"] + at["w"], 24)
                taken |= cells
            self.assertEqual(len({panel["id"] for panel in board["panels"]}), len(board["panels"]))

    @unittest.skipUnless(shutil.which("promtool"), "promtool is not installed; Debian has it in the package prometheus")
    def test_prometheus_can_read_every_expression(self) -> None:
        variables = {"$namespace": ".*", "$job": "assent", "$__rate_interval": "1m"}
        made: list[dict[str, str]] = []
        for query in (query for board in DASHBOARDS for query in queries(board)):
            for name, value in variables.items():
                query = query.replace(name, value)
            made.append({"record": f"query_{len(made)}", "expr": query})
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
            yaml.safe_dump({"groups": [{"name": "panels", "rules": made}]}, file)
            file.flush()
            done = subprocess.run(["promtool", "check", "rules", file.name], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
