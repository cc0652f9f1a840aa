"""Checks that each CycloneDX bill of materials names its commit and has a complete dependency graph: sbom.py FILE..."""

import json
import re
import sys
from pathlib import Path


def check(file: Path) -> None:
    bill = json.loads(file.read_text())
    product = bill["metadata"]["component"]
    [commit] = [it["value"] for it in product["properties"] if it["name"] == "assent:commit"]
    assert re.fullmatch("[0-9a-f]{40}(-dirty)?", commit), commit

    refs = [it["bom-ref"] for it in (product, *bill["components"])]
    assert len(refs) == len(set(refs)), "a bom-ref is not unique"
    graph = {it["ref"]: it["dependsOn"] for it in bill["dependencies"]}
    unresolved = set(graph).union(*graph.values()) - set(refs)
    assert not unresolved, unresolved
    reached = [product["bom-ref"]]
    for ref in reached:
        reached += set(graph.get(ref, [])) - set(reached)
    assert set(reached) == set(refs), f"unreachable: {set(refs) - set(reached)}"

    names = {it["bom-ref"]: it["name"] for it in (product, *bill["components"])}
    edges = {(names[ref], names[dependency]) for ref in graph for dependency in graph[ref]}
    assert {("assent", "tokio"), ("tokio", "mio"), ("librocksdb-sys", "rocksdb"), ("assent", "preact")} <= edges
    assert ("assent", "mio") not in edges, "an indirect dependency is listed as direct"


if __name__ == "__main__":
    for name in sys.argv[1:]:
        check(Path(name))
