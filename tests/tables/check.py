"""DuckDB and pyarrow read the feed and the listings without options, also when a new kind of row follows their sample."""

import json
import subprocess
import sys
import tempfile
from pathlib import Path

import duckdb
import pyarrow.csv
import pyarrow.json
from local_cluster import DevNode

# More rows than DuckDB samples.
EVENTS = 25_000
POLICY = "form: short\ntools: [{name: pay}, {name: mail}]\nrules: [{tool: pay, decision: allow}, {tool: mail, decision: escalate}]"
LISTINGS = {
    "feed.jsonl": "feed --all-tenants --once --flat",
    "entries.jsonl": "entries --flat",
    "calls.csv": "--token-file admin.token calls --tenant acme --limit 0 --format csv --arguments",
}


def read(path):
    is_csv = path.suffix == ".csv"
    lines = len(path.read_bytes().splitlines()) - is_csv
    table = pyarrow.csv.read_csv(path) if is_csv else pyarrow.json.read_json(path)
    counts = [table.num_rows, len(duckdb.sql(f"from '{path}'").fetchall())]
    assert lines > 0 and counts == [lines, lines], (path, lines, counts)
    print(f"{path.name}: {lines} rows")


def fill(node):
    (node.folder / "policy.yaml").write_text(POLICY)
    node.run("tenant", "create", "acme")
    node.run("principal", "register", "clerk", "--tenant", "acme")
    agent = node.issue("acme", "clerk", "agent", "clerk")
    admin = node.issue("acme", "admin", "tenant-admin", file="admin.token")
    events = [{"type": "login", "actor": str(number)} for number in range(EVENTS)]
    events.append({"type": "late", "id": "x", "actor": "ada", "outcome": "failure", "data": [1], "end_user": "7"})
    (node.folder / "input.json").write_text(json.dumps(events))
    node.run("record", "--file", node.folder / "input.json", token=admin)
    node.run("policy", "activate", node.folder / "policy.yaml", "--tenant", "acme", "--environment", "prod")
    for inputs in ({"to": 1}, {"to": "one"}, {"to": [{"name": "one"}]}):
        node.run("evaluate", "--tool", "pay", "--inputs", json.dumps(inputs), "--redeem", token=agent)


def main(programs, samples):
    read(samples)
    with tempfile.TemporaryDirectory() as directory, DevNode(Path(directory), programs) as node:
        fill(node)
        for name, words in LISTINGS.items():
            with (path := node.folder / name).open("wb") as file:
                command = [programs / "assent", "--config", node.config, *words.split()]
                subprocess.run(command, stdout=file, cwd=node.folder, check=True, timeout=300)
            read(path)


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
