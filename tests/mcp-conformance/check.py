"""Runs the conformance suite on three routes, and fails on each difference from the direct route that differences.json does not explain."""

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

from local_cluster import DevNode, Process, free_port, listens

# A check that reports several results counts as its worst.
STATUSES = ("INFO", "SUCCESS", "SKIPPED", "WARNING", "FAILURE")
WORK, PROGRAMS = (Path(argument) for argument in sys.argv[1:])
# The reference server sends a subscription as lines of `application/json`, and the specification requires events. This corrects it.
AS_EVENTS = {
    r"(?<=listen'\) \{\n      res.writeHead\(200, \{\n        'Content-Type': ')application/json": "text/event-stream",
    r"JSON.stringify\(ackFrame\) \+ '": r"'data: ' + \g<0>\\n",
    r"(?s)(?<=stream.res.write\().*?\+ '": r"'data: ' + \g<0>\\n",
}


def start(stack: ExitStack, log: Path, command: list[str | Path], port: int) -> None:
    process = Process(command, log, {**os.environ, "PORT": str(port)})
    stack.callback(process.kill)
    process.until("it listens", lambda: listens(port))


def start_server(stack: ExitStack, directory: Path) -> str:
    port = free_port()
    loader = WORK / "node_modules/tsx/dist/loader.mjs"
    start(stack, directory / "server.log", ["node", "--import", loader, directory / "server.ts"], port)
    return f"http://127.0.0.1:{port}/mcp"


def start_gateway(stack: ExitStack, directory: Path, server: str) -> str:
    """A gateway that enforces a policy which allows the reference server's tools."""
    node = stack.enter_context(DevNode(directory, PROGRAMS))
    names = set(re.findall(r"'((?:test|json_schema)_\w+)'", (WORK / "server.ts").read_text()))
    names |= {"mcp/sampling/createMessage", "mcp/elicitation/create", "notes"}
    policy = {
        "name": "conformance",
        "version": "1",
        "limits": {"strikes": 1000, "repeats": 1000},
        "tools": [{"name": name, "class": "test", "action": "use", "schema": {"type": "object"}} for name in names],
        "principals": [{"subject": "agent", "capabilities": [{"class": "test", "actions": ["use"]}]}],
        "rules": [{"id": "all", "match": {"toolClass": "test"}, "decision": "allow"}],
    }
    (directory / "policy.yaml").write_text(json.dumps(policy))
    node.run("tenant", "create", "acme")
    node.run("principal", "register", "agent", "--tenant", "acme")
    node.run("policy", "activate", directory / "policy.yaml", "--tenant", "acme", "--environment", "reference")
    port = free_port()
    # The suite calls fixed names, so one server has no prefix. The others make /mcp merge lists, and serve while one is down.
    (directory / "gateway.toml").write_text(f"""
listen = "127.0.0.1:{port}"
name = "gateway"
environment = "reference"
subject = "agent"
ledger = "{node.config}"
token_file = "{node.issue("acme", "gateway", "agent")}"
private_networks = ["127.0.0.1"]
unprefixed_server = "reference"
tools.notes.file = {{ root = ".", action = "list" }}
mcp.reference.url = "{server}"
mcp.second = {{ url = "{start_server(stack, directory)}", environment = "reference" }}
mcp.stopped = {{ url = "http://127.0.0.1:{free_port()}/mcp", environment = "reference" }}
""")
    command: list[str | Path] = [PROGRAMS / "assent-gateway", "run", "--config", directory / "gateway.toml"]
    start(stack, directory / "gateway.log", command, port)
    return f"http://127.0.0.1:{port}"


def run(url: str, out: Path, selections: dict[str, list[str]]) -> Iterator[tuple[str, tuple[str, str]]]:
    """The status and the error of each check, by `VERSION SCENARIO CHECK`, from the best to the worst."""
    out.mkdir()
    for version, selection in selections.items():
        suite: list[str | Path] = ["node", WORK / "node_modules/.bin/conformance", "server", "--url", url, *selection]
        with (out / f"{version}.log").open("w") as log:
            subprocess.run([*suite, "--output-dir", out / version], stdout=log, stderr=log, timeout=900, check=False)
        files = list(out.glob(f"{version}/*/checks.json"))
        assert files, f"the suite did not run; see {log.name}"
        for file in files:
            scenario = re.sub(r"^server-|-\d{4}-\d\d-\d\dT.*", "", file.parent.name)
            for check in sorted(json.loads(file.read_text()), key=lambda check: STATUSES.index(check["status"])):
                if check["status"] != "INFO":
                    yield f"{version} {scenario} {check['id']}", (check["status"], check.get("errorMessage", ""))


def differences(name: str, source: str, selections: dict[str, list[str]]) -> dict[tuple[str, str], str]:
    """The checks that end worse through the gateway than directly, by route and check."""
    directory = WORK / name
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir()
    (directory / "server.ts").write_text(source)
    with ExitStack() as stack:
        server = start_server(stack, directory)
        gateway = start_gateway(stack, directory, server)
        urls = {"direct": server, "/mcp/SERVER": f"{gateway}/mcp/reference", "/mcp": f"{gateway}/mcp"}
        results = {
            route: dict(run(url, directory / route.replace("/", "_"), selections)) for route, url in urls.items()
        }
    worse = {}
    for route, found in results.items():
        counts = [f"{sum(status == each for status, _ in found.values())} {each.lower()}" for each in STATUSES[1:]]
        print(f"{name} server, {route}: {', '.join(counts)}", flush=True)
        for check in sorted(results["direct"].keys() | found.keys()):
            before, (status, error) = results["direct"].get(check, ("absent",))[0], found.get(check, ("absent", ""))
            if status not in (before, "SUCCESS") and before != "FAILURE":
                worse[route, check] = f"{status}, but directly {before}: {error[:300]}"
    return worse


def main() -> None:
    source = corrected = (WORK / "server.ts").read_text()
    for pattern, replacement in AS_EVENTS.items():
        corrected, count = re.subn(pattern, replacement, corrected)
        assert count == 1, pattern
    found = differences("reference", source, {each: ["--requirements", each] for each in ("2025-11-25", "2026-07-28")})
    entries = json.loads(Path("differences.json").read_text())
    explained = {(route, check) for entry in entries for route in entry["routes"] for check in entry["checks"]}
    problems = [f"{key}: {text}" for key, text in found.items() if key not in explained]
    problems += [f"{key}: no longer differs; remove it from differences.json" for key in explained - found.keys()]
    # Shows that the differences in this scenario are the reference server's.
    stateless = {"2026-07-28": ["--scenario", "server-stateless", "--spec-version", "2026-07-28"]}
    problems += [
        f"corrected server: {key}: {text}" for key, text in differences("corrected", corrected, stateless).items()
    ]
    sys.exit("\n".join([*problems, f"The results are in {WORK}."]) if problems else 0)


main()
